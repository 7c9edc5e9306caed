#!/usr/bin/env python3
"""A `lin-kv` node that forwards to `lww-kv`, and so is not linearizable."""

import json
import sys

requests = {}
for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    body, dest = message["body"], message["src"]
    if body["type"] == "init":
        body = {"type": "init_ok", "in_reply_to": body["msg_id"]}
    elif dest == "lww-kv":
        dest, body["in_reply_to"] = requests[body["in_reply_to"]]
        # This error leaves the outcome of a write unknown.
        if body["type"] == "write_ok":
            body |= {"type": "error", "code": 13}
    else:
        requests[number] = dest, body["msg_id"]
        dest, body["msg_id"] = "lww-kv", number
    print(json.dumps({"src": message["dest"], "dest": dest, "body": body}), flush=True)
