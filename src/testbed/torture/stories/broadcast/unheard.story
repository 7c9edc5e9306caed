# n1 gets ten requests. From 0.7 s on, its messages are dropped for 2.5 s.
workload broadcast
nodes 5
latency 100
0 broadcast n1 11
100 broadcast n1 12
200 broadcast n1 13
300 broadcast n1 14
400 broadcast n1 15
500 broadcast n1 16
600 broadcast n1 17
700 cut n1 n0
700 cut n1 n2
700 cut n1 n3
700 cut n1 n4
700 broadcast n1 18
800 broadcast n1 19
900 broadcast n1 20
3200 heal
13200 end
expect all
