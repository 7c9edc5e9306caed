# One request to each node at once.
workload broadcast
nodes 5
latency 10
1000 broadcast n0 11
1000 broadcast n1 12
1000 broadcast n2 13
1000 broadcast n3 14
1000 broadcast n4 15
11000 end
expect all
