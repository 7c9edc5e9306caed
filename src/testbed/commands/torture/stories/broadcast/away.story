# n1 is cut off for 20 s, and each side gets a request.
# The first request is for nodes that acknowledge nothing during a partition.
workload broadcast
nodes 5
latency 0
1000 broadcast n2 11
3000 cut n1
3100 broadcast n0 12
3100 broadcast n1 13
23000 heal
33000 end
expect all
