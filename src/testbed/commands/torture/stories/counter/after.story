# Requests that conflict, then one more to each node.
# The last one repeats an amount.
workload g-counter
nodes 3
latency 10
1000 add n0 1
1000 add n1 2
1000 add n2 4
1000 add n0 8
1000 add n1 16
1000 add n2 32
3000 add n0 64
3500 add n1 128
4000 add n2 256
4500 add n2 256
14500 end
expect all
