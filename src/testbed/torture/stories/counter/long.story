# Thirty requests, 600 ms apart, to the nodes in turn.
workload g-counter
nodes 3
latency 10
0 add n0 1
600 add n1 2
1200 add n2 3
1800 add n0 4
2400 add n1 5
3000 add n2 6
3600 add n0 7
4200 add n1 8
4800 add n2 9
5400 add n0 10
6000 add n1 11
6600 add n2 12
7200 add n0 13
7800 add n1 14
8400 add n2 15
9000 add n0 16
9600 add n1 17
10200 add n2 18
10800 add n0 19
11400 add n1 20
12000 add n2 21
12600 add n0 22
13200 add n1 23
13800 add n2 24
14400 add n0 25
15000 add n1 26
15600 add n2 27
16200 add n0 28
16800 add n1 29
17400 add n2 30
27400 end
expect all
