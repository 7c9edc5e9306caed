# Two requests to one node at once.
workload broadcast
nodes 5
latency 10
1000 broadcast n0 11
1000 broadcast n0 12
11000 end
expect all
