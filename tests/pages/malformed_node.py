#!/usr/bin/env python3
"""A node that puts markup, and values of the wrong type, into every field that a page might read."""
import itertools
import json
import sys

MARKUP = '"><img src=data:, class=injected>'
VALUES = [MARKUP, {"11": True}, None, [[MARKUP, MARKUP, MARKUP]], [None, 7], {"0": [None]}, 1.5, "",
          {"toString": 1}, [{"toString": 1}], [["r", {"toString": 1}, {"toString": 1}]], "__proto__"]
FIELDS = ["messages", "message", "msgs", "msg", "value", "values", "txn", "offset", "delta", "text",
          "code", "count", "topology"]
replies = itertools.cycle(VALUES)


def send(src, dest, body):
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    message = json.loads(line)
    me, sender, body = message["dest"], message["src"], message["body"]
    if "msg_id" not in body:
        continue
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init" and me == "n1":
        for event in [MARKUP, "__proto__", "constructor"]:
            print(f"level=warn event={event}", file=sys.stderr, flush=True)
    if body["type"] not in ("init", "topology"):
        value = next(replies)
        fields = dict.fromkeys(FIELDS, value)
        reply.update(fields)
        if me == "n1" and body["type"] not in ("read", "poll"):
            for src, dest in [(me, "n0"), (me, me), (me, "seq-kv"), ("c0", "n0"), ("c0", "c0")]:
                for kind in [value, "txn", "add"]:
                    send(src, dest, {"type": kind, **fields})
        if me == "n0":
            reply["type"] = "error"
    send(me, sender, reply)
