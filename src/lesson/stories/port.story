# Two cases that a port of the star often gets wrong, one on each leaf.
# The last row of the trace must say "silence".
nodes 3
expect all
0 say n1's first delta is delayed, so its ack will arrive after a higher one.
0 delay n1 n0 by 2300
100 broadcast n1 11
400 broadcast n0 12
5000 say The hub's last ack is dropped, so it must acknowledge a duplicate.
5000 lose n0 n2
5000 broadcast n2 13
