# A delta is overtaken. Of two copies, one meets a cut and one a dead node.
nodes 2
0 delay n1 n0 by 600
0 duplicate n1 n0 after 800
0 broadcast n1 11
200 broadcast n1 12
1000 cut n1
1200 heal
1500 duplicate n0 n1 after 900
1500 broadcast n0 13
2000 kill n1
2900 start n1
2950 end
