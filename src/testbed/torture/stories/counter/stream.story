# Fifteen requests, 100 ms apart, to the nodes in turn.
workload g-counter
nodes 3
latency 10
0 add n0 1
100 add n1 2
200 add n2 3
300 add n0 4
400 add n1 5
500 add n2 6
600 add n0 7
700 add n1 8
800 add n2 9
900 add n0 10
1000 add n1 11
1100 add n2 12
1200 add n0 13
1300 add n1 14
1400 add n2 15
11400 end
expect all
