# Requests that conflict, then one more to each node.
workload kafka
nodes 2
latency 10
0 send n0 11
0 send n1 12
0 send n0 13
0 send n1 14
2000 send n0 15
2500 send n1 16
12500 end
expect all
