# n1 gets ten requests. From 0.7 s on, its messages are dropped for 2.5 s.
workload g-counter
nodes 3
latency 10
0 add n1 1
100 add n1 2
200 add n1 3
300 add n1 4
400 add n1 5
500 add n1 6
600 add n1 7
700 cut n1 n0
700 cut n1 n2
700 add n1 8
800 add n1 9
900 add n1 10
3200 heal
13200 end
expect all
