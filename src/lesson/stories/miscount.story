nodes 3
0 broadcast n1 11
300 broadcast n1 12
600 lose n1 n0
600 broadcast n1 13
