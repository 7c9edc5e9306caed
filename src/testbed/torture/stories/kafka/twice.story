# Two requests to one node at once.
workload kafka
nodes 2
latency 10
0 send n0 11
0 send n0 12
10000 end
expect all
