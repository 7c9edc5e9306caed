# Fifteen requests, 100 ms apart, to the nodes in turn.
workload kafka
nodes 2
latency 10
0 send n0 11
100 send n1 12
200 send n0 13
300 send n1 14
400 send n0 15
500 send n1 16
600 send n0 17
700 send n1 18
800 send n0 19
900 send n1 20
1000 send n0 21
1100 send n1 22
1200 send n0 23
1300 send n1 24
1400 send n0 25
11400 end
expect all
