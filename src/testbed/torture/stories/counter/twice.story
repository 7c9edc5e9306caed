# Two requests to one node at once.
workload g-counter
nodes 3
latency 10
0 add n0 1
0 add n0 2
10000 end
expect all
