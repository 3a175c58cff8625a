"""Waits for jobs without a time limit. FIXED=1 bounds the wait and the socket read."""

import json
import os
import socket
import time

import redis

wait, read_timeout = (5, 15) if os.getenv("FIXED") else (0, None)
queue = redis.Redis(
    "queue", socket_timeout=read_timeout, socket_keepalive=False, decode_responses=True
)
working = "working:" + socket.gethostname()
while True:
    job = queue.lindex(working, 0) or queue.blmove("jobs", working, wait, "RIGHT", "LEFT")
    if job:
        print(json.dumps({"event": "started", "job": job}))
        time.sleep(1)
        print(json.dumps({"event": "done", "job": job}))
        queue.lrem(working, 0, job)
