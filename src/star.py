#!/usr/bin/env python3
"""The star: a small broadcast node that loses no values. star.rs is the Rust version.

The first node is the hub and the rest are leaves. A leaf forwards each new value to the
hub immediately. The hub batches values briefly, then sends each leaf one message.
The values from one node to another form a numbered stream, as in TCP. Nodes send this:

    {"type": "delta", "offset": 7, "values": [41, 42], "ack": 12}

"You have my first 7 values. Here are the rest. I have your first 12."
If a message is dropped, the next one supersedes it, so nobody needs to notice.
"""
import json
from select import select
from time import monotonic as clock

BATCH_TIME = 0.190        # The hub batches for 190 ms. Two 100 ms hops make that 390 ms.
ACK_DELAY = 1.0           # How long an ack waits to piggyback on outgoing values.
RETRANSMIT_AFTER = 1.4    # No ack after ACK_DELAY and a round trip? Retransmit.
NEVER = float("inf")
REPLIES = {kind: {"type": kind + "_ok"} for kind in ("init", "topology", "broadcast")}


class Link:
    """A neighbour, and the streams to and from it."""
    def __init__(self):
        self.stream = []        # every value queued for the neighbour, in order
        self.acked = 0          # how many of them the neighbour has acknowledged
        self.received = 0       # how many values we have received from it: our ack
        self.send_at = NEVER    # when to send the unacknowledged values
        self.ack_at = NEVER     # when to send our ack if it cannot piggyback


def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


def add_value(value, sender):
    """Stores a value and, if it is new, queues it for every neighbour except the sender."""
    for name, link in links.items():
        if value not in values and name != sender:
            link.stream.append(value)
            # The first value in a batch sets the deadline for all of them.
            link.send_at = min(link.send_at, clock() + (BATCH_TIME if is_hub else 0))
    values.add(value)


def handle_delta(sender, offset, values, ack, **_):  # `**_` ignores any other fields.
    """Handles a neighbour's delta: first its ack of our values, then its own values."""
    link = links[sender]
    if ack <= len(link.stream):  # A higher ack was meant for an earlier run of this node.
        link.acked = max(link.acked, ack)  # A delayed message carries a stale ack.
    if link.acked == len(link.stream):
        link.send_at = NEVER  # The neighbour has everything.
    # `offset` is an ack we sent, so we have every value before it, unless we have restarted.
    link.received = max(link.received, offset + len(values))
    if values:  # Acknowledge duplicates too, in case the first ack was dropped.
        link.ack_at = min(link.ack_at, clock() + ACK_DELAY)
    for value in values:
        add_value(value, sender)


def handle_message(src, body, **_):
    if (kind := body["type"]) == "delta":
        return handle_delta(src, **body)
    if kind == "broadcast":
        add_value(body["message"], src)
    reply = dict(type="read_ok", messages=list(values)) if kind == "read" else REPLIES.get(kind)
    if body.get("msg_id") is not None:  # Error 10 is Maelstrom's "not supported".
        send(src, in_reply_to=body["msg_id"], **(reply or dict(type="error", code=10)))


def end_turn():
    """Sends whatever is due, at most one message per neighbour."""
    for name, link in links.items():
        if min(link.send_at, link.ack_at) <= clock():
            values = link.stream[link.acked:]  # Everything unacknowledged, new or not.
            send(name, type="delta", offset=link.acked, values=values, ack=link.received)
            link.ack_at = NEVER
            link.send_at = clock() + RETRANSMIT_AFTER if values else NEVER


# The first line is always `init`. Every node gets the same node list, so they agree on the
# hub without communicating. (stdin is unbuffered because `select` cannot see buffered data.)
stdin = open(0, "rb", buffering=0)
init = json.loads(next(line for line in stdin if line.strip()))
me, nodes = init["body"]["node_id"], init["body"]["node_ids"]
is_hub = me == nodes[0]
links = {name: Link() for name in (nodes[1:] if is_hub else nodes[:1])}
values = set()    # every value the node has seen, for `read`
handle_message(**init)

while True:
    # Sleep until a line arrives or a message is due, but at most an hour: `select` rejects infinity.
    due = min([NEVER] + [min(link.send_at, link.ack_at) for link in links.values()])
    if select([stdin], [], [], max(0, min(due - clock(), 3600)))[0]:
        if not (line := stdin.readline()):
            break
        if line.strip():
            handle_message(**json.loads(line))
    end_turn()
