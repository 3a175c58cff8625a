"""Weekly chat posts. Bug: the next run is stored before this one starts, so a restart skips it."""

import json
import threading
import time
from pathlib import Path

from durable import replace
from framework import serve
from kit import FIXED, Json, Response, every, ok, retry

JOBS = Path("/data/jobs.json")
WEEK = 7 * 86400
lock = threading.Lock()


def load() -> Json:
    return json.loads(JOBS.read_text()) if JOBS.exists() else {}


def update(name: str, **fields: object) -> None:
    with lock:
        jobs = load()
        jobs[name].update(fields)
        replace(JOBS, json.dumps(jobs))


def create(body: Json, name: str) -> Response:
    with lock:
        jobs = load()
        first = int(time.time()) + body["starts_in"]
        jobs.setdefault(name, {"text": body["text"], "next_run_at": first, "last_status": None})
        replace(JOBS, json.dumps(jobs))
    print(json.dumps({"event": "scheduled", "job": name}))
    return 200, {}


def show(_: Json, name: str) -> Response:
    job = load().get(name)
    return (200, job) if job else (404, {})


def tick() -> None:
    with lock:
        jobs = load()
    for name, job in jobs.items():
        slot = job["next_run_at"]
        if slot > time.time():
            continue
        if not FIXED:
            update(name, next_run_at=slot + WEEK)
        message = {"job": name, "text": job["text"]}
        status, _ = retry("POST", "http://api.chat.example/messages", message, key=f"{name}-{slot}")
        if status != 409:
            update(name, next_run_at=slot + WEEK, last_status="ok" if ok(status) else "failed")


every(2, tick)
serve({"PUT /jobs/(.+)": create, "GET /jobs/(.+)": show}, 80)
