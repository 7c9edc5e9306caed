# Fifteen requests, 100 ms apart, to the nodes in turn.
workload kafka
nodes 2
latency 10
1000 send n0 11
1100 send n1 12
1200 send n0 13
1300 send n1 14
1400 send n0 15
1500 send n1 16
1600 send n0 17
1700 send n1 18
1800 send n0 19
1900 send n1 20
2000 send n0 21
2100 send n1 22
2200 send n0 23
2300 send n1 24
2400 send n0 25
12400 end
expect all
