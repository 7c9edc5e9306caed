# Each node is read between two rounds of requests.
workload g-counter
nodes 3
latency 10
1000 add n0 1
2000 read n0
2300 read n1
2600 read n2
9000 add n0 2
9500 add n1 4
10000 add n2 8
10500 add n2 16
11000 add n2 32
21000 end
expect all
