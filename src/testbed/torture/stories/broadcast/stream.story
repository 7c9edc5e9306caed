# Fifteen requests, 100 ms apart, to the nodes in turn.
workload broadcast
nodes 5
latency 10
0 broadcast n0 11
100 broadcast n1 12
200 broadcast n2 13
300 broadcast n3 14
400 broadcast n4 15
500 broadcast n0 16
600 broadcast n1 17
700 broadcast n2 18
800 broadcast n3 19
900 broadcast n4 20
1000 broadcast n0 21
1100 broadcast n1 22
1200 broadcast n2 23
1300 broadcast n3 24
1400 broadcast n4 25
11400 end
expect all
