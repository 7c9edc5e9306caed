# Requests that conflict, then one more to each node.
workload g-counter
nodes 3
latency 10
0 add n0 1
0 add n1 2
0 add n2 4
0 add n0 8
0 add n1 16
0 add n2 32
2000 add n0 64
2500 add n1 128
3000 add n2 256
13000 end
expect all
