#!/usr/bin/env python3
import json
import sys
from itertools import count
from typing import Any

me, numbers = "", count(1)
waiting: list[Any] = []

def send(dest: str, **body: Any) -> None:
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def receive() -> Any:
    return json.loads(sys.stdin.readline() or sys.exit())

def call(**request: Any) -> Any:
    send("seq-kv", msg_id=next(numbers), **request)
    while (message := receive())["src"] != "seq-kv":
        waiting.append(message)
    return message["body"]

def read(key: str, default: Any) -> Any:
    return call(type="read", key=key).get("value", default)

def cas(key: str, old: Any, new: Any) -> bool:
    values = {"from": old, "to": new, "create_if_not_exists": True}
    return bool(call(type="cas", key=key, **values)["type"] == "cas_ok")

def add(delta: int) -> None:
    while True:
        old = read("sum", 0)
        if cas("sum", old, old + delta):
            return

def total() -> Any:
    return read("sum", 0)

while True:
    message = waiting.pop(0) if waiting else receive()
    body = message["body"]
    reply: dict[str, Any] = {}
    if body["type"] == "init":
        me = body["node_id"]
    if body["type"] == "add":
        add(body["delta"])
    if body["type"] == "read":
        reply["value"] = total()
    send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **reply)
