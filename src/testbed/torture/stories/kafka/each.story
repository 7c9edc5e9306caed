# One request to each node at once.
workload kafka
nodes 2
latency 10
0 send n0 11
0 send n1 12
10000 end
expect all
