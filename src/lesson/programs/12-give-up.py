#!/usr/bin/env python3
import json, os
from select import select
from time import monotonic as clock

def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def plan(name, delay):
    due[name] = min(due.get(name, clock() + delay), clock() + delay)

def tell(name):
    del due[name]
    if unacked[name] or owed[name]:
        send(name, type="values", values=list(unacked[name]), ack=list(owed[name]))
        owed[name].clear()
        tries[name] = tries.get(name, 0) + 1
        if unacked[name] and tries[name] < 10:
            plan(name, 1.4)

def add(value, src):
    if value not in values:
        values.add(value)
        for name in unacked:
            if name != src:
                unacked[name].add(value)
                plan(name, 0.19 if me == hub else 0)

def lines():
    rest = b""
    while True:
        for name in list(due):
            if due[name] <= clock():
                tell(name)
        timeout = max(0, min(due.values()) - clock()) if due else None
        if select([0], [], [], timeout)[0]:
            data = os.read(0, 65536)
            if not data:
                return
            *complete, rest = (rest + data).split(b"\n")
            yield from complete

values, unacked, owed, due, tries = set(), {}, {}, {}, {}
for line in lines():
    message = json.loads(line)
    src, body = message["src"], message["body"]
    if body["type"] == "init":
        me = body["node_id"]
        hub, *leaves = body["node_ids"]
        for name in (leaves if me == hub else [hub]):
            unacked[name], owed[name] = set(), set()
    if body["type"] == "broadcast":
        add(body["message"], src)
    if body["type"] == "values":
        tries[src] = 0
        unacked[src] -= set(body["ack"])
        for value in body["values"]:
            add(value, src)
            owed[src].add(value)
            plan(src, 1)
    if "msg_id" in body:
        reply = {"messages": list(values)} if body["type"] == "read" else {}
        send(src, type=body["type"] + "_ok", in_reply_to=body["msg_id"], **reply)
