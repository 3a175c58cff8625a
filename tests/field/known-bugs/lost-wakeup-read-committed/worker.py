"""A parent task starts a child, then parks until the child's completion wakes it.

FIXED=1 locks the child's row while the parent decides to park."""

import json
import os
import time

import psycopg2

connection = psycopg2.connect(
    "postgres://postgres@db/postgres", connect_timeout=5, keepalives_idle=10
)
db = connection.cursor()
MINE = "id = %(id)s AND attempt = %(attempt)s AND state = 'running'"


def finish(task):
    db.execute(f"UPDATE tasks SET state = 'done' WHERE {MINE}", task)
    if db.rowcount:
        db.execute(
            "UPDATE tasks SET state = 'ready' WHERE waits_for = %(id)s AND state = 'waiting'", task
        )


def parent(task):
    task["child"] = task["id"] + "/child"
    with connection:
        db.execute("INSERT INTO tasks (id) VALUES (%(child)s) ON CONFLICT DO NOTHING", task)
    time.sleep(1)
    with connection:
        db.execute(
            "SELECT state FROM tasks WHERE id = %(child)s"
            + (" FOR SHARE" if os.getenv("FIXED") else ""),
            task,
        )
        if db.fetchone()[0] == "done":
            finish(task)
        else:
            db.execute(
                f"UPDATE tasks SET state = 'waiting', waits_for = %(child)s WHERE {MINE}", task
            )


def child(task):
    time.sleep(3)
    with connection:
        finish(task)


while True:
    with connection:
        db.execute("""
            UPDATE tasks SET state = 'running', attempt = attempt + 1, lease_until = now() + interval '30 s'
            WHERE id = (SELECT id FROM tasks WHERE state = 'ready' OR state = 'running' AND lease_until < now()
                        LIMIT 1 FOR UPDATE SKIP LOCKED)
            RETURNING id, attempt""")
        row = db.fetchone()
    if not row:
        time.sleep(1)
        continue
    task = {"id": row[0], "attempt": row[1]}
    print(json.dumps({"event": "started", **task}))
    (child if task["id"].endswith("/child") else parent)(task)
