# One request to each node at once.
workload g-counter
nodes 3
latency 10
1000 add n0 1
1000 add n1 2
1000 add n2 4
11000 end
expect all
