# n1 gets ten requests. From 3.7 s on, its messages are dropped for 2.5 s.
workload broadcast
nodes 5
latency 100
1000 broadcast n1 11
3100 broadcast n1 12
3200 broadcast n1 13
3300 broadcast n1 14
3400 broadcast n1 15
3500 broadcast n1 16
3600 broadcast n1 17
3700 cut n1 n0
3700 cut n1 n2
3700 cut n1 n3
3700 cut n1 n4
3700 broadcast n1 18
3800 broadcast n1 19
3900 broadcast n1 20
6200 heal
16200 end
expect all
