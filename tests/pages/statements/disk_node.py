#!/usr/bin/env python3
"""A `broadcast` node that keeps its values in a file of its own, and sends each only once."""

import json
import sys
from pathlib import Path

nodes = []
for line in sys.stdin:
    message = json.loads(line)
    body, name = message["body"], message["dest"]
    disk = Path(name)
    disk.touch()

    reply = {"type": body["type"] + "_ok", "in_reply_to": body.get("msg_id")}
    if body["type"] == "init":
        nodes = body["node_ids"]
    elif body["type"] == "read":
        reply["messages"] = [int(value) for value in disk.read_text().split()]
    elif "message" in body:
        with disk.open("a") as file:
            file.write(f"{body['message']}\n")

    sends = [(message["src"], reply)] if "msg_id" in body else []
    if body["type"] == "broadcast":
        gossip = {"type": "gossip", "message": body["message"]}
        sends += [(node, gossip) for node in nodes if node != name]
    for dest, body in sends:
        print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)
