# n2 gets ten requests. From 1.7 s on, messages to n1 are dropped for 2.5 s.
# n1 has nothing to say, so no reply to it can carry what it has missed.
workload g-counter
nodes 3
latency 10
1000 add n2 1
1100 add n2 2
1200 add n2 3
1300 add n2 4
1400 add n2 5
1500 add n2 6
1600 add n2 7
1700 cut n0 n1
1700 cut n2 n1
1700 add n2 8
1800 add n2 9
1900 add n2 10
4200 heal
14200 end
expect all
