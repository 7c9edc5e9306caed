# n1 is cut off for 20 s, and each side gets a request.
# The first request is for nodes that acknowledge nothing during a partition.
workload g-counter
nodes 3
latency 0
1000 add n2 1
3000 cut n1
3100 add n0 2
3100 add n1 4
23000 heal
33000 end
expect all
