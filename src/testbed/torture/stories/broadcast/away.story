# n1 is cut off for 20 s, and each side gets a request.
# The first request is for nodes that acknowledge nothing during a partition.
workload broadcast
nodes 5
latency 0
0 broadcast n2 11
1000 cut n1
1100 broadcast n0 12
1100 broadcast n1 13
21000 heal
31000 end
expect all
