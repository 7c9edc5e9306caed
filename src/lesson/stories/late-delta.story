# A delta is still in flight when its sender restarts. It has the only value, because any other
# would repair the damage. To pass, every node must get it, and then they must all stop sending.
nodes 3
expect all
expect silence
0 say The hub restarts, so it knows nobody. Nothing from n2 will reach it until the last trap.
0 kill n0
0 start n0
0 cut n2 n0
5500 say n1's delta with 11 is delayed, and n1 restarts. Now no running node has 11.
5500 delay n1 n0 by 10500
5500 broadcast n1 11
6000 kill n1
6000 start n1
15800 say The dead n1's delta is about to arrive, and the hub must start over. That delta's ack is stale, so it must not stop the hello timer.
15800 cut n0 n1
17000 say The hub's deltas to n1 are dropped. It must keep sending hellos, to find the living n1 and send it 11.
18500 say Nobody has replied to n2 yet, and a lone ack gets no reply. To fall silent, n2 must send a hello, with "yours" 0.
18500 heal
