nodes 2
0 send n0 11
50 send n1 12
