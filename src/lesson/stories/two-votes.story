nodes 3
0 cut n2
0 lose n1 n0 2
0 broadcast n1 8
300 heal
300 cut n1
300 broadcast n2 9
1000 heal
1000 cut n2
