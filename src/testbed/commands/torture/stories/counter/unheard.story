# n1 gets ten requests. From 3.7 s on, its messages are dropped for 2.5 s.
workload g-counter
nodes 3
latency 10
1000 add n1 1
3100 add n1 2
3200 add n1 3
3300 add n1 4
3400 add n1 5
3500 add n1 6
3600 add n1 7
3700 cut n1 n0
3700 cut n1 n2
3700 add n1 8
3800 add n1 9
3900 add n1 10
6200 heal
16200 end
expect all
