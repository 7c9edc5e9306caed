# One request on a slow network.
workload kafka
nodes 2
latency 100
1000 send n1 11
11000 end
expect all
