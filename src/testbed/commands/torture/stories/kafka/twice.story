# Two requests to one node at once.
workload kafka
nodes 2
latency 10
1000 send n0 11
1000 send n0 12
11000 end
expect all
