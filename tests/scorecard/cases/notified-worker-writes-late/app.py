"""Checks, whose workers wait for NOTIFY and never poll. Bug: an old attempt stores its result without a fence."""

import select
import sys
import time

import psycopg2
from kit import FIXED, Json, Response, every, serve
from postgres_store import DSN, query, transaction

NEXT = "SELECT id, attempt + 1 FROM checks WHERE state = 'queued' ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"
TAKE = "UPDATE checks SET state = 'running', attempt = attempt + 1, until = now() + '30 s' WHERE id = %s"
FINISH = "UPDATE checks SET state = 'done', result = %s WHERE id = %s AND (attempt = %s OR NOT %s)"


def handle(_path: str, body: Json) -> Response:
    query("INSERT INTO checks (id) VALUES (%s) ON CONFLICT DO NOTHING; NOTIFY checks", body["id"])
    return 200, {}


def reap() -> None:
    query("UPDATE checks SET state = 'queued' WHERE state = 'running' AND until < now()")
    if query("SELECT 1 FROM checks WHERE state = 'queued'"):
        query("NOTIFY checks")


def work() -> bool:
    with transaction() as sql:
        jobs = sql(NEXT)
        for job, _ in jobs:
            sql(TAKE, job)
    for job, attempt in jobs:
        time.sleep(0.2)
        is_held = query("SELECT 1 FROM checks WHERE id = %s AND attempt = %s", job, attempt)
        query(FINISH, "passed" if is_held else "incomplete", job, attempt, FIXED)
    return bool(jobs)


if sys.argv[1] == "web":
    every(5, reap)
    serve(handle)
else:
    listener = psycopg2.connect(DSN)
    listener.autocommit = True
    listener.cursor().execute("LISTEN checks")
    while True:
        if not work():
            select.select([listener], [], [])
            listener.poll()
