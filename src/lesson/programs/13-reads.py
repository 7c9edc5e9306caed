#!/usr/bin/env python3
import json
import sys
from collections.abc import Callable
from itertools import count
from typing import Any

me, numbers = "", count(1)
waiting: list[Any] = []

def send(dest: str, **body: Any) -> None:
    print(json.dumps({"src": me, "dest": dest, "body": body}), flush=True)

def receive() -> Any:
    return json.loads(sys.stdin.readline() or sys.exit())

def call(**request: Any) -> Any:
    send("lin-kv", msg_id=next(numbers), **request)
    while (message := receive())["src"] != "lin-kv":
        waiting.append(message)
    return message["body"]

def read(key: str, default: Any) -> Any:
    return call(type="read", key=key).get("value", default)

def cas(key: str, old: Any, new: Any) -> bool:
    values = {"from": old, "to": new, "create_if_not_exists": True}
    return bool(call(type="cas", key=key, **values)["type"] == "cas_ok")

def update(key: str, default: Any, change: Callable[[Any], Any]) -> Any:
    while True:
        old = read(key, default)
        if cas(key, old, new := change(old)):
            return new

def poll(key: str, start: int) -> Any:
    return list(enumerate(read("log-" + key, [])))[start:]

def append(key: str, msg: int) -> int:
    return len(update("log-" + key, [], lambda log: log + [msg])) - 1

def commit(offsets: dict[str, int]) -> None:
    def advance(old: dict[str, int]) -> dict[str, int]:
        return old | {key: max(new, old.get(key, 0)) for key, new in offsets.items()}
    update("committed", {}, advance)

while True:
    message = waiting.pop(0) if waiting else receive()
    body = message["body"]
    reply: dict[str, Any] = {}
    if body["type"] == "init":
        me = body["node_id"]
    if body["type"] == "send":
        reply["offset"] = append(body["key"], body["msg"])
    if body["type"] == "poll":
        logs = {key: poll(key, start) for key, start in body["offsets"].items()}
        reply["msgs"] = {key: log for key, log in logs.items() if log}
    if body["type"] == "commit_offsets":
        commit(body["offsets"])
    if body["type"] == "list_committed_offsets":
        known = read("committed", {})
        reply["offsets"] = {key: known[key] for key in body["keys"] if key in known}
    send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], **reply)
