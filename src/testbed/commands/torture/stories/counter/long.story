# Thirty requests, 600 ms apart, to the nodes in turn.
workload g-counter
nodes 3
latency 10
1000 add n0 1
1600 add n1 2
2200 add n2 3
2800 add n0 4
3400 add n1 5
4000 add n2 6
4600 add n0 7
5200 add n1 8
5800 add n2 9
6400 add n0 10
7000 add n1 11
7600 add n2 12
8200 add n0 13
8800 add n1 14
9400 add n2 15
10000 add n0 16
10600 add n1 17
11200 add n2 18
11800 add n0 19
12400 add n1 20
13000 add n2 21
13600 add n0 22
14200 add n1 23
14800 add n2 24
15400 add n0 25
16000 add n1 26
16600 add n2 27
17200 add n0 28
17800 add n1 29
18400 add n2 30
28400 end
expect all
