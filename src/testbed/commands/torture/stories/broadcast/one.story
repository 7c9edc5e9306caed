# One request on a slow network.
workload broadcast
nodes 9
latency 100
1000 broadcast n1 11
11000 end
expect all
