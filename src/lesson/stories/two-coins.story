nodes 2
seed 2
0 add n0 1
50 add n1 2
