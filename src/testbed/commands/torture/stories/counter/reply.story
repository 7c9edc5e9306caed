# n2 gets a request while n1's messages, including its replies, are dropped.
# If the increment is retransmitted, n1 must not count it again.
# The first request is for nodes that acknowledge nothing during a partition.
workload g-counter
nodes 3
latency 10
1000 add n0 1
3000 cut n1 n0
3000 cut n1 n2
3300 add n2 11
5500 heal
15500 end
expect all
