# n2 gets a request while n1's messages, including its replies, are dropped.
# If the increment is retransmitted, n1 must not count it again.
workload g-counter
nodes 3
latency 10
1000 cut n1 n0
1000 cut n1 n2
1300 add n2 11
3500 heal
13500 end
expect all
