#!/usr/bin/env python3
import json, sys

def send(dest, **body):
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def reply_to(body):
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "send":
        log = logs.setdefault(body["key"], [])
        log.append(body["msg"])
        reply["offset"] = len(log) - 1
    if body["type"] == "poll":
        reply["msgs"] = {key: [[place, logs[key][place]] for place in range(start, len(logs[key]))]
                         for key, start in body["offsets"].items() if key in logs}
    if body["type"] == "commit_offsets":
        for key, offset in body["offsets"].items():
            committed[key] = max(offset, committed.get(key, 0))
    if body["type"] == "list_committed_offsets":
        reply["offsets"] = {key: committed[key] for key in body["keys"] if key in committed}
    return reply

logs, committed = {}, {}
for line in sys.stdin:
    message = json.loads(line)
    src, body = message["src"], message["body"]
    if body["type"] == "init":
        me, leader = body["node_id"], body["node_ids"][0]
    if body["type"] == "ask":
        send(src, type="answer", client=body["client"], reply=reply_to(body["request"]))
    elif body["type"] == "answer":
        send(body["client"], **body["reply"])
    elif me == leader or body["type"] == "init":
        send(src, **reply_to(body))
    else:
        send(leader, type="ask", client=src, request=body)
