"""Workers add each image to its batch's progress. Bug: they read that without a lock, and write it back whole."""

import json
import sys
import time

from kit import FIXED, Json, Response, serve
from postgres_store import query, transaction

CLAIM = """UPDATE images SET until = now() + '60 s' WHERE name = (
    SELECT name FROM images WHERE NOT done AND until <= now() ORDER BY name LIMIT 1 FOR UPDATE SKIP LOCKED
) RETURNING name, seconds"""


def handle(_path: str, body: Json) -> Response:
    with transaction() as sql:
        for name, seconds in body.items():
            sql("INSERT INTO images (name, seconds) VALUES (%s, %s) ON CONFLICT DO NOTHING", name, seconds)
    return 200, {}


def work() -> None:
    for name, seconds in query(CLAIM):
        time.sleep(seconds)
        with transaction() as sql:
            [[processed]] = sql("SELECT processed FROM batches" + (" FOR UPDATE" if FIXED else ""))
            sql("UPDATE batches SET processed = %s", json.dumps(sorted({*processed, name})))
            sql("UPDATE images SET done = true WHERE name = %s", name)


if sys.argv[1] == "web":
    serve(handle)
while True:
    time.sleep(10)
    try:
        work()
    except Exception as error:
        print(error, flush=True)
