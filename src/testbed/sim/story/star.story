# The star at work: a batch, a dropped delta, its retransmission, and the acks.
nodes 3
warm
0 lose n0 n2
0 broadcast n1 11
150 broadcast n1 12
