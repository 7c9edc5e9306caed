nodes 2
seed 2
0 add n0 1
1000 add n1 2
2000 add n1 4
expect all
