# One request on a slow network.
workload kafka
nodes 2
latency 100
0 send n1 11
10000 end
expect all
