#!/usr/bin/env python3
"""A node that contradicts no checker, but has the flaw that its file is named after."""
import json
import os
import sys

flaw = os.path.basename(sys.argv[0])
values, registers, total, seen, me, peers = set(), {}, 0, 0, None, []


def send(dest, body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    kind = body["type"]
    reply = {"type": kind + "_ok", "in_reply_to": body.get("msg_id")}
    refusal = {**reply, "type": "error", "code": 11}
    if kind == "init":
        me, peers = body["node_id"], body["node_ids"]
    elif kind == "gossip":
        values.add(body["message"])
        continue
    elif kind == "broadcast":
        seen += 1
        if flaw == "rejects-broadcasts" and seen % 3 == 0 or flaw == "accepts-one" and seen > 1:
            reply = refusal
        else:
            values.add(body["message"])
            for peer in set(peers) - {me}:
                send(peer, {"type": "gossip", "message": body["message"]})
    elif kind == "add":
        total = None
    elif kind == "read" and flaw == "cannot-count":
        reply = {**reply, "value": 0} if total == 0 else refusal
    elif kind == "read" and flaw == "reads-null":
        reply["value"] = None
    elif kind == "read":
        refuses = flaw == "n1-never-reads" and me == "n1"
        # Only early reads, since a refused final read can make a value count as lost.
        refuses |= flaw == "rejects-reads" and body["msg_id"] <= 15
        reply = refusal if refuses else {**reply, "messages": sorted(values)}
    elif kind == "write":
        registers[body["key"]] = body["value"]
    elif kind == "cas" and registers.get(body["key"]) == body["from"]:
        registers[body["key"]] = body["to"]
    elif kind == "cas":
        reply = refusal
    elif kind == "txn":
        reply["txn"] = body["txn"]
        for step in body["txn"] if flaw == "never-replicates" else []:
            if step[0] == "w":
                registers[step[1]] = step[2]
            step[2] = registers.get(step[1])
    elif kind == "echo":
        seen += 1
        reply = {**reply, "echo": body["echo"]} if seen <= 3 else {**refusal, "code": 13}
    send(message["src"], reply)
