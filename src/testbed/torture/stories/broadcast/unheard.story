# n1 gets ten requests. From 1.7 s on, its messages are dropped for 2.5 s.
workload broadcast
nodes 5
latency 100
1000 broadcast n1 11
1100 broadcast n1 12
1200 broadcast n1 13
1300 broadcast n1 14
1400 broadcast n1 15
1500 broadcast n1 16
1600 broadcast n1 17
1700 cut n1 n0
1700 cut n1 n2
1700 cut n1 n3
1700 cut n1 n4
1700 broadcast n1 18
1800 broadcast n1 19
1900 broadcast n1 20
4200 heal
14200 end
expect all
