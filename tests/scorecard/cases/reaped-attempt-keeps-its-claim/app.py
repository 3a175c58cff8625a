"""Leased runs. Bug: a claim names the worker, so an expired attempt passes as its replacement."""

import os
import sys
import threading
import time
import uuid

from kit import FIXED, Json, Response, every, serve
from postgres_store import query

STEPS = ["Outline", "Draft", "Summary"]
REAP = """UPDATE runs SET status = 'pending', claimed_by = NULL, lease_until = NULL
    WHERE status = 'running' AND lease_until < now()"""
CLAIM = """UPDATE runs SET status = 'running', claimed_by = %s, lease_until = now() + interval '15s'
    WHERE id = (SELECT id FROM runs WHERE status = 'pending' LIMIT 1 FOR UPDATE SKIP LOCKED)
    RETURNING id, topic, step"""
CHECKPOINT = """WITH owned AS (
        UPDATE runs SET step = %s, lease_until = now() + interval '15s'
        WHERE id = %s AND claimed_by = %s RETURNING id
    ) INSERT INTO messages (run, text) SELECT id, %s FROM owned RETURNING id"""
FINISH = """UPDATE runs SET status = 'done', claimed_by = NULL, lease_until = NULL
    WHERE id = %s AND claimed_by = %s"""


def handle(path: str, body: Json) -> Response:
    run = int(path.split("/")[2])
    if body:
        query(
            "INSERT INTO runs (id, topic) VALUES (%s, %s) ON CONFLICT DO NOTHING",
            run,
            body["topic"],
        )
        return 202, {}
    rows = query("SELECT text FROM messages WHERE run = %s ORDER BY id", run)
    return 200, {"messages": [text for (text,) in rows]}


def attempt(owner: str, run: int, topic: str, first: int) -> None:
    for step in range(first, len(STEPS)):
        time.sleep(4)  # Stands for the step's computation.
        if not query(CHECKPOINT, step + 1, run, owner, f"{STEPS[step]} of {topic}"):
            return
    query(FINISH, run, owner)


def poll() -> None:
    query(REAP)
    owner = uuid.uuid4().hex if FIXED else f"worker-{os.getpid()}"
    for row in query(CLAIM, owner):
        threading.Thread(target=attempt, args=[owner, *row]).start()


if sys.argv[1] == "web":
    serve(handle)
elif sys.argv[1] == "worker":
    every(2, poll)
    threading.Event().wait()
else:
    twice = query("SELECT text FROM messages GROUP BY run, text HAVING count(*) > 1")
    assert not twice, f"two attempts stored the same step: {twice}"
