#!/usr/bin/env python3
"""The star: a small broadcast node that loses no values. star.rs is the Rust version.

The first node is the hub and the rest are leaves. A leaf forwards each new value to the
hub. The hub batches values, then sends each leaf one message.
The values from one node to another form a numbered stream, as in TCP. Nodes send this:

    {"type": "delta", "offset": 7, "values": [41, 42], "ack": 12, "incarnation": 5, "yours": 9}

"You have my first 7 values. Here are the rest. I have your first 12."
If a message is dropped, the next one supersedes it, so nobody needs to notice.
A value is any JSON, and a long backlog travels 1 MiB at a time. Every delta resends all
unacknowledged values, so under load each value travels several times.

The last two fields and the class Neighbour are for restarts, which a first reading can skip: until
a node restarts, a Neighbour is just a Link.
Nothing is saved to disk, so a value is lost if every node that has it restarts.
"""
import json
import os
import sys
from math import inf, isfinite
from random import randint
from select import select
from time import monotonic as clock

BATCH_TIME = 0.190        # With two 100 ms hops: 390 ms, or 580 ms if the leaf batches too.
ACK_DELAY = 1.0           # How long an ack waits to piggyback on outgoing values.
RETRANSMIT_AFTER = 1.4    # No ack after ACK_DELAY and a round trip? Retransmit.
NEVER = inf

FULL_DELTA = 1 << 20      # A delta takes no more values once it holds this many bytes of them.
BUSY_LINK = 256           # While this many bytes await an ack, a leaf is busy and batches too.
MAX_LINE = 16 << 20       # Longer lines are dropped.
MAX_LENGTH = 1 << 20      # The longest value that a client may send, in bytes of JSON.
MAX_DEPTH = 100           # The deepest, in nested arrays and objects.

me = ""                   # set by `init`
neighbours = {}           # a Neighbour for each name
seen = set()              # every value as JSON text, because to Python 1 == 1.0 == True


class Link:
    """The streams to and from one neighbour.

    Only progress makes us send at once. If a duplicate did, messages would multiply.
    """
    def __init__(self, always_batches: bool) -> None:
        self.always_batches = always_batches  # whether a new value waits for others
        self.acked = 0              # how many of our values it has acknowledged
        self.unacked = []           # the values after those, each kept until it is acknowledged
        self.sent = 0               # how many of our values we have sent at least once
        self.received = 0           # how many values we have received from it: our ack
        self.flush_at = NEVER       # when to send the values that we have not sent yet
        self.retransmit_at = NEVER  # when to stop waiting for an ack
        self.ack_at = NEVER         # when to send our ack if it cannot piggyback
        self.has_backlog = False    # whether the last delta left values out

    def queue(self, now: float, value: bytes) -> None:
        """Appends a value to our stream, and sets the batch timer. It sends nothing."""
        wait = self.batch_time()
        self.unacked.append(value)
        if not self.has_backlog:
            self.flush_at = min(self.flush_at, now + wait)  # A new value never postpones a batch.

    def batch_time(self) -> float:
        """How long the next value may wait for others. A busy leaf batches too."""
        return BATCH_TIME if self.always_batches or count_to_fill(self.unacked, BUSY_LINK) else 0

    def deadline(self) -> float:
        return min(self.flush_at, self.retransmit_at, self.ack_at)

    def transmit(self, now: float) -> "dict[str, object] | None":
        """Returns a delta's fields if any timer has expired, and counts it as sent."""
        if self.deadline() > now:
            return None

        values = self.next_values()
        delta = {"offset": self.acked, "values": join(values), "ack": self.received}
        self.sent = self.acked + len(values)
        self.has_backlog = len(values) < len(self.unacked)

        self.flush_at = NEVER
        self.retransmit_at = now + RETRANSMIT_AFTER if values else NEVER
        self.ack_at = NEVER
        return delta

    def next_values(self) -> "list[bytes]":
        """The unacknowledged values, or as many of them as fill a delta."""
        return self.unacked[:count_to_fill(self.unacked, FULL_DELTA)]

    def receive(self, now: float, offset: int, values: "list[bytes]", ack: int) -> None:
        """Handles a delta from the neighbour."""
        self.handle_ack(now, ack)
        self.handle_values(now, offset, values)

    def handle_ack(self, now: float, ack: int) -> None:
        # An ack can be old news, or even go backwards if its delta was delayed.
        if ack <= self.acked or ack > self.sent:
            return

        del self.unacked[:ack - self.acked]
        self.acked = ack
        if self.acked == self.sent:
            self.retransmit_at = NEVER
        if self.has_backlog:
            self.flush_at = now

    def handle_values(self, now: float, offset: int, values: "list[bytes]") -> None:
        end = offset + len(values)
        if values:  # Acknowledge duplicates too, in case the first ack was dropped.
            self.owe_ack(now)
        if end > self.received and count_to_fill(values, FULL_DELTA):  # Its sender is waiting.
            self.ack_at = now

        # `offset` is an ack we sent, so we have every value before it.
        self.received = max(self.received, end)

    def owe_ack(self, now: float) -> None:
        self.ack_at = min(self.ack_at, now + ACK_DELAY)

    def owes_ack(self) -> bool:
        return self.ack_at != NEVER

    def flush(self, now: float) -> None:
        """Makes a delta due at once, even if it has nothing to carry."""
        self.flush_at = min(self.flush_at, now)

    def is_stale(self, ack: int) -> bool:
        return ack < self.acked

    def successor(self) -> "Link":
        """An empty link whose offsets begin above any ack for this one, so all those are stale."""
        link = Link(self.always_batches)
        link.acked = link.sent = self.sent + 1
        return link

    def postpone_retransmission(self, seconds: float) -> None:
        self.retransmit_at += seconds


INCARNATION = randint(1, 999_999_999)
NOBODY = 0                # A delta whose `yours` is this is a hello, and asks for a reply.


class Neighbour:
    """Another node, and the link to its living incarnation.

    Each life of a node is an incarnation, named by a random number. A delta names its sender's,
    and the one that its ack is for. star/restart.rs explains why these rules are enough.
    """
    def __init__(self, now: float, link: Link) -> None:
        self.link = link
        self.theirs = NOBODY                    # the incarnation that sent the last delta
        self.hello_at = now + RETRANSMIT_AFTER  # the hello timer, which runs until a reply

    def deadline(self) -> float:
        return min(self.link.deadline(), self.hello_at)

    def transmit(self, now: float) -> "dict[str, object] | None":
        """Returns a delta's fields, if one is due."""
        # An ack that we owe comes first, or two new incarnations would only trade hellos.
        is_hello = self.hello_at != NEVER and not self.link.owes_ack()
        yours = NOBODY if is_hello else self.theirs

        if self.hello_at <= now:
            self.link.flush(now)

        delta = self.link.transmit(now)
        if delta:
            delta.update(incarnation=INCARNATION, yours=yours)
            if self.hello_at != NEVER:
                self.hello_at = now + RETRANSMIT_AFTER
        return delta

    def receive(self, now: float, delta: "dict[str, object]") -> "list[bytes]":
        """Notices a restart, a hello or its reply. Passes the delta on, and returns its values."""
        offset, ack = count(delta, "offset"), count(delta, "ack")
        values = [encode(value) for value in field(delta, "values", list)]
        incarnation, yours = count(delta, "incarnation"), count(delta, "yours")

        if self.theirs not in (NOBODY, incarnation):
            self.start_over(now)
        self.theirs = incarnation

        if yours != INCARNATION:  # It does not know us yet, or has sent a hello.
            self.link.owe_ack(now)
            ack = 0
        elif not self.link.is_stale(ack):  # A stale ack predates our hello, so it is no reply.
            self.hello_at = NEVER

        self.link.receive(now, offset, values, ack)
        return values

    def start_over(self, now: float) -> None:
        """Replaces the link, and queues all values on the new one, the shortest first."""
        # It skips an offset, as TCP's SYN takes up one, so no old ack can pass for a reply.
        self.link = self.link.successor()
        self.hello_at = now + RETRANSMIT_AFTER
        for value in sorted(seen, key=lambda text: (len(text), text)):
            self.link.queue(now, value)

    def postpone_retransmission(self, seconds: float) -> None:
        self.link.postpone_retransmission(seconds)
        self.hello_at += seconds


def count_to_fill(values: "list[bytes]", size: int) -> "int | None":
    """How many of the values it takes to fill `size` bytes, or None if even all of them do not."""
    for taken, value in enumerate(values, start=1):
        size -= len(value)
        if size <= 0:
            return taken
    return None


def init(name, nodes):
    """Every node gets the same list, so they agree on the hub without communicating."""
    global me
    are_names = all(isinstance(n, str) and n.isprintable() for n in [name, *nodes])
    if not (name and nodes and are_names):
        raise ValueError("node_id and node_ids must name nodes")

    me, is_hub = name, name == nodes[0]
    for node in nodes[1:] if is_hub else nodes[:1]:
        neighbours[node] = Neighbour(clock(), Link(always_batches=is_hub))


def add_value(value, sender):
    """Stores a value and, if it is new, queues it for every neighbour except the sender."""
    if value in seen:
        return
    seen.add(value)

    for name, neighbour in neighbours.items():
        if name != sender:
            neighbour.link.queue(clock(), value)


def handle_delta(sender, delta):
    """Hands a delta to its sender's link, and stores its values."""
    if sender not in neighbours:
        raise ValueError("a delta from a node that is not a neighbour")

    for value in neighbours[sender].receive(clock(), delta):
        add_value(value, sender)


def handle_message(src, body):
    """Acts on a message and returns the reply. Raises ValueError if it is malformed."""
    kind = field(body, "type", str)
    if kind == "init":
        if not me:
            init(field(body, "node_id", str), field(body, "node_ids", list))
    elif not me:
        return {"type": "error", "code": 11, "text": "init must come first"}
    elif kind == "broadcast":
        value = encode(field(body, "message", object))
        if len(value) > MAX_LENGTH:
            raise ValueError(f"message is too long (the limit is {MAX_LENGTH} bytes)")
        add_value(value, src)
    elif kind == "read":
        return {"type": "read_ok", "messages": join(seen)}
    elif kind == "delta":
        handle_delta(src, body)
    elif kind != "topology":
        return {"type": "error", "code": 10, "text": "unknown message type"}
    return {"type": kind + "_ok"}


def handle_line(line):
    """Replies to the line if it has a `msg_id`. Raises ValueError if it is ignored."""
    if len(line) > MAX_LINE:
        raise ValueError("the line is too long")
    message = parse(line)
    src, dest = field(message, "src", str), field(message, "dest", str)
    body = field(message, "body", dict)
    if body.get("in_reply_to") is not None:
        raise ValueError("a reply, but this node sends no requests")

    try:
        reply = handle_message(src, body)
    except ValueError as error:
        reply = {"type": "error", "code": 12, "text": str(error)}

    if body.get("msg_id") is not None:
        send(me or dest, src, in_reply_to=body["msg_id"], **reply)
    elif reply["type"] == "error":
        raise ValueError(reply["text"])


def end_turn(now: float) -> None:
    """Sends whatever is due, at most one message per neighbour."""
    for name, neighbour in neighbours.items():
        delta = neighbour.transmit(now)
        if delta:
            send(me, name, type="delta", **delta)


def postpone_retransmissions(seconds: float) -> None:
    """The node reads no acks while it writes, so a slow write would cause a retransmission."""
    for neighbour in neighbours.values():
        neighbour.postpone_retransmission(seconds)


# That is the whole protocol. The rest is JSON and I/O, where `bytes` always hold JSON text.

def parse(line):
    """Gives each value one spelling, as Maelstrom reorders objects and turns 1e3 into 1000.0.

    Numbers stay text, because Python would not return 1e400 or 5,000 digits unchanged.
    """
    return json.loads(
        line.decode("utf-8-sig", errors="surrogateescape"),
        object_hook=lambda members: dict(sorted(members.items())),
        parse_float=lambda text: (repr(float(text)) if isfinite(float(text)) else text).encode(),
        parse_int=str.encode,
    )


def field(fields, name, kind):
    if isinstance(fields, dict) and name in fields and isinstance(fields[name], kind):
        return fields[name]
    raise ValueError(f"{name} is missing or has the wrong type")


def count(fields, name):
    text = field(fields, name, bytes)
    if text.isdigit() and int(text) < 2**63:
        return int(text)
    raise ValueError(f"{name} must be a non-negative integer")


def encode(value, depth=0):
    """Returns JSON text. Raises ValueError for what a neighbour could not parse, such as NaN."""
    if isinstance(value, bytes):
        return b"0" if value == b"-0" else value
    if isinstance(value, (list, dict)):
        return encode_nested(value, depth)
    return json.dumps(value, ensure_ascii=False, allow_nan=False).encode()


def encode_nested(value, depth):
    if depth == MAX_DEPTH:
        raise ValueError(f"a value is nested too deeply (the limit is {MAX_DEPTH} levels)")
    if isinstance(value, list):
        return join(encode(element, depth + 1) for element in value)
    members = (encode(name) + b":" + encode(value[name], depth + 1) for name in value)
    return b"{" + b",".join(members) + b"}"


def join(texts):
    return b"[" + b",".join(texts) + b"]"


def send(src, dest, **body):
    line = encode({"src": src, "dest": dest, "body": body}) + b"\n"
    while line:  # Unlike `print`, this loses nothing if stdout is non-blocking.
        select([], [1], [])
        line = line[os.write(1, line):]


def turns():
    """Yields the complete lines so far, whenever input arrives or a message is due."""
    rest = bytearray()
    while True:
        due = min([NEVER] + [neighbour.deadline() for neighbour in neighbours.values()])
        timeout = None if due == NEVER else max(0, due - clock())

        lines = []
        if select([0], [], [], timeout)[0]:
            block = os.read(0, 65536)  # Not sys.stdin: `select` cannot see into its buffer.
            if not block:
                break
            rest += block
            if b"\n" in block:
                *lines, rest = rest.split(b"\n")
            del rest[MAX_LINE + 1:]  # An overlong line must not exhaust memory.
        yield lines

    if rest:
        yield [rest]


for lines in turns():
    for line in lines:
        try:
            handle_line(line)
        except (ValueError, RecursionError) as error:
            print("ignored:", error, file=sys.stderr)

    start = clock()
    end_turn(start)
    postpone_retransmissions(clock() - start)
