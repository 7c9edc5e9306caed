# n3 gets ten requests. From 3.7 s on, messages to n1 are dropped for 2.5 s.
# n1 has nothing to say, so no reply to it can carry what it has missed.
# Duplicates of 12 can arrive before the cut, and a delayed ack well after it.
workload broadcast
nodes 5
latency 100
1000 broadcast n3 11
2800 broadcast n3 12
3100 broadcast n3 13
3300 broadcast n3 14
3400 broadcast n3 15
3500 broadcast n3 16
3600 broadcast n3 17
3700 cut n0 n1
3700 cut n2 n1
3700 cut n3 n1
3700 cut n4 n1
3700 broadcast n3 18
3800 broadcast n3 19
3900 broadcast n3 20
6200 heal
16200 end
expect all
