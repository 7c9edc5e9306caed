# One request to each node at once.
workload g-counter
nodes 3
latency 10
0 add n0 1
0 add n1 2
0 add n2 4
10000 end
expect all
