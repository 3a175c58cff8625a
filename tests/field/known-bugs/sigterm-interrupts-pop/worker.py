"""Finishes its job on SIGTERM, and stops at once if it has none. FIXED=1 lets a short pop end first."""

import json
import os
import signal
import sys
import time

import redis

FIXED = os.getenv("FIXED")
busy = stopping = False


def on_term(*_):
    global stopping
    stopping = True
    if not busy and not FIXED:
        sys.exit(0)


signal.signal(signal.SIGTERM, on_term)
queue = redis.Redis("queue", socket_timeout=70, decode_responses=True)
while not stopping:
    if popped := queue.blpop(["jobs"], 1 if FIXED else 60):
        busy = True
        print(json.dumps({"event": "started", "job": popped[1]}))
        time.sleep(2)
        print(json.dumps({"event": "done", "job": popped[1]}))
        busy = False
