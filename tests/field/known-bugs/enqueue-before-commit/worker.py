"""Posts entries. A job stays in the `working` list until it has ended."""

import json
import time

import psycopg2
import redis

queue = redis.Redis("queue", socket_timeout=10, decode_responses=True)
while True:
    entry = queue.lindex("working", 0) or queue.blmove("jobs", "working", 5, "RIGHT", "LEFT")
    if not entry:
        continue
    time.sleep(0.1)  # Forking and loading the application.
    connection = psycopg2.connect(
        "postgres://postgres@db/postgres", connect_timeout=5, keepalives_idle=10
    )
    with connection, connection.cursor() as db:
        db.execute("UPDATE entries SET posted = true WHERE id = %s", [entry])
        status = "posted" if db.rowcount else "not-found"
    connection.close()
    print(json.dumps({"event": "job_ended", "entry": entry, "status": status}))
    queue.lrem("working", 0, entry)
