# One request on a slow network.
workload g-counter
nodes 3
latency 100
1000 add n1 1
11000 end
expect all
