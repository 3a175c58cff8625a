"""Submits a job every second."""

import json
import time

import redis

queue = redis.Redis("queue", socket_timeout=10)
for job in ("j1", "j2", "j3", "j4"):
    queue.rpush("jobs", job)
    print(json.dumps({"event": "submitted", "job": job}))
    time.sleep(1)
