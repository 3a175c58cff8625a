"""A log of webhook deliveries. Bug: a cursor whose row was compacted leads to the first page."""

import json
import os
import sys
import threading
from pathlib import Path

from kit import FIXED, Json, Response, every, must, retry, serve

PAGE = 2
lock = threading.Lock()


def load(name: str) -> list[Json]:
    file = Path(f"/data/{name}.jsonl")
    return [json.loads(line) for line in file.read_text().splitlines()] if file.exists() else []


def save(name: str, rows: list[Json]) -> None:
    with open(f"/data/{name}.tmp", "w") as file:
        file.writelines(json.dumps(row) + "\n" for row in rows)
        file.flush()
        os.fsync(file.fileno())
    os.replace(file.name, f"/data/{name}.jsonl")
    directory = os.open("/data", os.O_RDONLY)
    try:
        os.fsync(directory)
    finally:
        os.close(directory)


def compact() -> None:
    """Only failed deliveries are kept for long."""
    with lock:
        rows = load("deliveries")
        if (kept := [row for row in rows if row["code"] != 200]) != rows:
            save("deliveries", kept)


def deliveries(path: str, body: Json) -> Response:
    with lock:
        rows = load("deliveries")
        ids = [row["id"] for row in rows]
        if body:
            save("deliveries", rows if body["id"] in ids else [body, *rows])
            return 200, {}
    cursor = path.partition("?cursor=")[2]
    if FIXED and cursor and cursor not in ids:
        return 400, {"error": "unknown cursor"}
    start = ids.index(cursor) + 1 if cursor in ids else 0
    page = rows[start : start + PAGE]
    return 200, {"rows": page, "next": page[-1]["id"] if rows[start + PAGE :] else None}


def reports(path: str, body: Json) -> Response:
    """Stores a report of the deliveries that got a certain status code."""
    name = path.split("/")[2]
    if not body:
        return 200, {"deliveries": [row["id"] for row in load(name)]}
    rows: list[Json] = []
    cursor = ""
    while cursor is not None:
        status, page = retry("GET", f"http://log/deliveries?cursor={cursor}")
        if status == 400:
            rows, cursor = [], ""
        else:
            rows += [row for row in page["rows"] if row["code"] == body["code"]]
            cursor = page["next"]
    with lock:
        save(name, rows)
    return 200, {}


if sys.argv[1] == "log":
    every(20, compact)
    serve(deliveries)
elif sys.argv[1] == "reports":
    serve(reports)
else:
    listed = must("GET", "http://reports/reports/outage")["deliveries"]
    assert len(listed) == len(set(listed)), f"a delivery is reported twice: {listed}"
