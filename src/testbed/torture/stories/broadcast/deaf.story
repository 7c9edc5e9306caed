# n3 gets ten requests. From 1.7 s on, messages to n1 are dropped for 2.5 s.
# n1 has nothing to say, so no reply to it can carry what it has missed.
workload broadcast
nodes 5
latency 100
1000 broadcast n3 11
1100 broadcast n3 12
1200 broadcast n3 13
1300 broadcast n3 14
1400 broadcast n3 15
1500 broadcast n3 16
1600 broadcast n3 17
1700 cut n0 n1
1700 cut n2 n1
1700 cut n3 n1
1700 cut n4 n1
1700 broadcast n3 18
1800 broadcast n3 19
1900 broadcast n3 20
4200 heal
14200 end
expect all
