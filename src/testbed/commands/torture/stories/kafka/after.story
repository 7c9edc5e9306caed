# Requests that conflict, then one more to each node.
workload kafka
nodes 2
latency 10
1000 send n0 11
1000 send n1 12
1000 send n0 13
1000 send n1 14
3000 send n0 15
3500 send n1 16
13500 end
expect all
