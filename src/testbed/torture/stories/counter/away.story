# n1 is cut off for 20 s, and each side gets a request.
# The first request is for nodes that acknowledge nothing during a partition.
workload g-counter
nodes 3
latency 0
0 add n2 1
1000 cut n1
1100 add n0 2
1100 add n1 4
21000 heal
31000 end
expect all
