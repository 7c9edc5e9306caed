# A delta is still in flight when its sender restarts.
nodes 2
3000 delay n1 n0 by 4000
3000 broadcast n1 11
3100 kill n1
3200 start n1
