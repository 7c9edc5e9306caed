# One request on a slow network.
workload broadcast
nodes 9
latency 100
0 broadcast n1 11
10000 end
expect all
