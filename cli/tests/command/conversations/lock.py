"""Clients of a Redis lock. The first argument selects the role."""

import json
import socket
import sys
import time

redis = socket.create_connection(("redis", 6379)).makefile("rwb")


def call(*words):
    redis.write(f"{' '.join(words)}\r\n".encode())
    redis.flush()
    line = redis.readline().decode().strip()
    return redis.readline().decode().strip() if line[0] == "$" and line != "$-1" else line


def emit(event, **fields):
    print(json.dumps({"event": event, **fields}), flush=True)


def write(delay_s):
    """Checks the lock before it writes, which is no fence."""
    time.sleep(float(delay_s))
    me = f"owner.{socket.gethostname()}"
    while call("SET", "lock", me, "NX", "PX", "5000") != "+OK":
        time.sleep(1)
    token = int(call("INCR", "token")[1:])
    if call("GET", "lock") == me:
        call("APPEND", "log", "private.text")
        emit("wrote", token=token)


def wait():
    emit("asked", job="report")
    while call("GET", "state") != "done":
        time.sleep(1)
    emit("answered", job="report")


def progress():
    for state in ("queued", "running"):
        time.sleep(10)
        call("SET", "state", state)


def pop():
    call("BLPOP", "jobs", "0")


globals()[sys.argv[1]](*sys.argv[2:])
