# One request to each node at once.
workload broadcast
nodes 5
latency 10
0 broadcast n0 11
0 broadcast n1 12
0 broadcast n2 13
0 broadcast n3 14
0 broadcast n4 15
10000 end
expect all
