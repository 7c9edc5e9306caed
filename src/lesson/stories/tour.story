# A tour of the star. Space continues, the arrow keys step, and T presents it.
nodes 3
expect all

0 say The problem: a client gives a value to any one node, and every node must get it, even if the network drops messages.
0 say The nodes form a star. n0 is the hub, and the others are leaves, which talk only to it.
0 say Why a hub? Fewer links carry fewer messages: 25 nodes need 24 links instead of 300, and at most two hops.
0 say Each node is a poll loop. It sleeps in the system call poll until input arrives, handles that, sends whatever is due, and sleeps again.

90 say First, one value without a fault. A leaf sends a new value to the hub at once, in a message called a delta.
100 broadcast n1 10
140 say The values from one node to another form a stream, drawn as a row. A value's position in it is its offset.
150 say n1 keeps 10 as "sent" until the hub returns an acknowledgement, an ack. It sets a timer in case none comes.
160 say The ring runs down to n1's earliest timer, its tick deadline. Then poll wakes the node, even without input.
190 say The hub holds a new value for 190 ms, so that any others can share its message. That is a batch.
360 say The hub's ring is about to run out. That tick will wake it, and it will send n2 the batch.
600 say Every node has 10, but the senders cannot know that yet: the hub and n2 each owe an ack.
800 say An ack waits up to 1000 ms, because it costs no message if it can ride on a delta going back.
1170 say The hub has no values for n1, so its ack goes alone. "ack 1" is a count: "I have 1 value of your stream."
1700 say Both acks have arrived, so no timer is running. Without a deadline, each node sleeps until input arrives.

2090 say A batch at work: clients give 11 to the hub and 12 to n1, within the same 190 ms.
2100 broadcast n0 11
2120 broadcast n1 12
2270 say One delta takes both values to n2. The busier the cluster, the more messages a batch saves.
2350 say The delta to n1 also says "ack 2", for 10 and 12. This time, the ack rides along for free.

4090 say A dropped delta: 13 will not reach the hub. Nobody tells n1, which only notices that no ack comes.
4100 lose n1 n0
4100 broadcast n1 13
4800 say n1 waits 1400 ms, because even without a fault an ack can take 1200: 1000 of waiting, plus 100 each way.
5470 say When its ring runs out, n1 retransmits: it sends its unacked values again, at the same offset.

7590 say A dropped ack: n2's delta with 14 will reach the hub, but the network will drop the hub's ack.
7600 lose n0 n2
7600 broadcast n2 14
8995 say To n2, a dropped ack looks just like a dropped delta. So it retransmits 14, which the hub already has.
10070 say The hub acks a retransmission too, although it brought nothing new. Otherwise n2 would never stop.

10590 say A duplicate: the network will deliver the delta with 15 twice, 600 ms apart.
10600 duplicate n1 n0 after 600
10600 broadcast n1 15
11260 say The copy is harmless, because each node keeps a set of values. 15 is already there, so nothing is passed on.
11280 say The offset only keeps the ack right: offset 3 plus one value gives "ack 4", however often this delta arrives.

12590 say An overtaken delta: the network will delay n2's delta with 16. Meanwhile, a client gives n2 17.
12600 delay n2 n0 by 600
12600 broadcast n2 16
12790 say Every delta carries all unacked values. So the next one has 16 too, and leaves no gap in the stream.
12800 broadcast n2 17
13280 say The late delta accounts for only 2 values. The hub keeps its higher count of 3, so its ack never decreases.

15090 say A partition: n2 will be cut off, so that nothing reaches it. Then a client gives the hub 18.
15100 cut n2
15200 broadcast n0 18
16760 say This needs no new rule. The hub retransmits 18 every 1400 ms, for as long as no ack comes.
17490 say Nobody is told when the link heals, but the next retransmission gets through.
17500 heal

19500 say Every node has every value. Next, read the source, star.rs. Then break it with the lesson's page "Take the star apart".
