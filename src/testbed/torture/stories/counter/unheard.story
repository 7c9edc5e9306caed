# n1 gets ten requests. From 1.7 s on, its messages are dropped for 2.5 s.
workload g-counter
nodes 3
latency 10
1000 add n1 1
1100 add n1 2
1200 add n1 3
1300 add n1 4
1400 add n1 5
1500 add n1 6
1600 add n1 7
1700 cut n1 n0
1700 cut n1 n2
1700 add n1 8
1800 add n1 9
1900 add n1 10
4200 heal
14200 end
expect all
