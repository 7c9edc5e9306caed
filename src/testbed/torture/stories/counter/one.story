# One request on a slow network.
workload g-counter
nodes 3
latency 100
0 add n1 1
10000 end
expect all
