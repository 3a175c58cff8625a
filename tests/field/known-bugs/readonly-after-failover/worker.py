"""Logs an error reply and keeps its connection. FIXED=1 reconnects after READONLY."""

import json
import os
import time

import redis

queue = redis.Redis("queue", socket_timeout=10, decode_responses=True)
while True:
    try:
        job = queue.lindex("working", 0) or queue.lmove("jobs", "working")
        if job:
            print(json.dumps({"event": "done", "job": job}))
            queue.lrem("working", 0, job)
            continue
    except redis.RedisError as error:
        print("redis:", error)
        if os.getenv("FIXED") and isinstance(error, redis.ReadOnlyError):
            queue.connection_pool.disconnect()
    time.sleep(1)
