# Fifteen requests, 100 ms apart, to the nodes in turn.
workload g-counter
nodes 3
latency 10
1000 add n0 1
1100 add n1 2
1200 add n2 3
1300 add n0 4
1400 add n1 5
1500 add n2 6
1600 add n0 7
1700 add n1 8
1800 add n2 9
1900 add n0 10
2000 add n1 11
2100 add n2 12
2200 add n0 13
2300 add n1 14
2400 add n2 15
12400 end
expect all
