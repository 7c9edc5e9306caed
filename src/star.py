#!/usr/bin/env python3
"""The star: a broadcast node that loses no value, on one page. star.rs is the same in Rust.

The first node is the hub, all others are leaves. A leaf sends a new value to the hub at
once. The hub collects values for a moment, and then sends each leaf all of them together.
The values from one node to another form a numbered stream, as in TCP. Nodes send this:

    {"type": "delta", "offset": 7, "values": [41, 42], "ack": 12}

"You have my first 7 values. Here are all the others. And I have your first 12."
If such a message is lost, the next one makes up for it. No node even has to notice.
"""
import json
from select import select
from time import monotonic as clock

BATCH_TIME = 0.190        # The hub collects for 190 ms. With two hops of 100 ms that is 390 ms.
ACK_DELAY = 1.0           # An ack waits this long for values that can take it along.
RETRANSMIT_AFTER = 1.4    # No ack after ACK_DELAY and a round trip? Then send the values again.
NEVER = float("inf")


class Link:
    """One neighbour, and the two streams between it and this node."""
    def __init__(self):
        self.stream = []        # all values for the neighbour, in order
        self.acked = 0          # how many of them the neighbour has acknowledged
        self.received = 0       # how many values of the neighbour have arrived: our ack
        self.send_at = NEVER    # when the values without an ack are due
        self.ack_at = NEVER     # when our ack is due, if no values take it along


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def add_value(value, sender):
    """Stores a value. A new value goes to all neighbours except its sender."""
    if value in values:
        return
    values.add(value)
    for name, link in links.items():
        if name != sender:
            link.stream.append(value)
            # The first value of a batch sets the time. The others join it.
            link.send_at = min(link.send_at, clock() + (BATCH_TIME if is_hub else 0))


def handle_delta(sender, offset, values, ack, **_):  # `**_` takes fields that have no use here.
    """Handles a neighbour's message: its ack for our values, then its own values."""
    link = links[sender]
    if ack <= len(link.stream):  # A higher one is for an earlier run of this node.
        link.acked = max(link.acked, ack)  # A late message has an old ack.
    if link.acked == len(link.stream):
        link.send_at = NEVER  # The neighbour has everything.
    # `offset` is an earlier ack of ours. So we have all values before it, unless we were restarted.
    link.received = max(link.received, offset + len(values))
    if values:  # Old values need an ack, too: perhaps the first one was lost.
        link.ack_at = min(link.ack_at, clock() + ACK_DELAY)
    for value in values:
        add_value(value, sender)


def handle_message(src, body, **_):
    if body["type"] == "delta":
        return handle_delta(src, **body)
    if body["type"] == "broadcast":
        add_value(body["message"], src)
    reply = {"messages": list(values)} if body["type"] == "read" else {}
    send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **reply)


def end_turn():
    """Sends what is due: at most one message to each neighbour."""
    for name, link in links.items():
        if min(link.send_at, link.ack_at) <= clock():
            values = link.stream[link.acked:]  # All without an ack, new or sent before.
            send(name, type="delta", offset=link.acked, values=values, ack=link.received)
            link.ack_at = NEVER
            link.send_at = clock() + RETRANSMIT_AFTER if values else NEVER


# The first line is always `init`. It gives all nodes the same list of names, so they agree
# on the hub without a message. (stdin has no buffer, because `select` cannot see into one.)
stdin = open(0, "rb", buffering=0)
init = json.loads(next(line for line in stdin if line.strip()))
me, nodes = init["body"]["node_id"], init["body"]["node_ids"]
is_hub = me == nodes[0]
links = {name: Link() for name in (nodes[1:] if is_hub else nodes[:1])}
values = set()    # all values that the node has, for `read`
handle_message(**init)

while True:
    # Sleep until a line arrives or a message is due, an hour at most: `select` rejects infinity.
    due = min([NEVER] + [min(link.send_at, link.ack_at) for link in links.values()])
    if select([stdin], [], [], max(0, min(due - clock(), 3600)))[0]:
        if not (line := stdin.readline()):
            break
        if line.strip():
            handle_message(**json.loads(line))
    end_turn()
