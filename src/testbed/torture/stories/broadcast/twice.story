# Two requests to one node at once.
workload broadcast
nodes 5
latency 10
0 broadcast n0 11
0 broadcast n0 12
10000 end
expect all
