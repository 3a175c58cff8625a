"""Saves three entries, each with a job that posts it. FIXED=1 enqueues after the commit."""

import json
import os
import time

import psycopg2
import redis

connection = psycopg2.connect(
    "postgres://postgres@db/postgres", connect_timeout=5, keepalives_idle=10
)
db = connection.cursor()
queue = redis.Redis("queue", socket_timeout=10)
for entry in ("e1", "e2", "e3"):
    with connection:
        db.execute("INSERT INTO entries VALUES (%s) ON CONFLICT DO NOTHING", [entry])
        if not os.getenv("FIXED"):
            queue.lpush("jobs", entry)
    if os.getenv("FIXED"):
        queue.lpush("jobs", entry)
    print(json.dumps({"event": "saved", "entry": entry}))
    time.sleep(1)
