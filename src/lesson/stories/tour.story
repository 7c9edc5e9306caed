# A tour of the star. Press T to present it, and the arrow keys to step.
nodes 3
expect all

0 say A batch: a leaf sends a new value at once, but the hub waits 190 ms for more. Watch 11 and 12 share one delta to n2, and stay "sent" until its ack comes.
100 broadcast n0 11
120 broadcast n1 12

2000 say A dropped delta: 13 does not reach the hub, so no ack comes. n1 keeps every value until it is acked, and retransmits after 1400 ms.
2100 lose n1 n0
2100 broadcast n1 13

5500 say A dropped ack: the hub gets 14, but n2 cannot know that, and retransmits. The hub already has that offset, so it only acks again.
5600 lose n0 n2
5600 broadcast n2 14

8500 say A duplicate: the delta with 15 arrives twice. The copy has the same offset, so the hub's mark stays where it is, and a value that it already has is not passed on again.
8600 duplicate n1 n0 after 600
8600 broadcast n1 15

10500 say An overtaken delta: 16 is late, but the next delta carries every unacked value, so it leaves no gap. When the old one arrives, the hub's mark does not move back.
10600 delay n2 n0 by 600
10600 broadcast n2 16
10800 broadcast n2 17

13000 say A partition: n2 is cut off, and the hub keeps retransmitting 18. Nobody is told when the link heals, but the next attempt gets through.
13100 cut n2
13200 broadcast n0 18
15500 heal
