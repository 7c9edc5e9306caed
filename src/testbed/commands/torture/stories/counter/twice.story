# Two requests to one node at once.
workload g-counter
nodes 3
latency 10
1000 add n0 1
1000 add n0 2
11000 end
expect all
