# n2 gets ten requests. From 3.7 s on, messages to n1 are dropped for 2.5 s.
# n1 has nothing to say, so no reply to it can carry what it has missed.
workload g-counter
nodes 3
latency 10
1000 add n2 1
3100 add n2 2
3200 add n2 3
3300 add n2 4
3400 add n2 5
3500 add n2 6
3600 add n2 7
3700 cut n0 n1
3700 cut n2 n1
3700 add n2 8
3800 add n2 9
3900 add n2 10
6200 heal
16200 end
expect all
