"""Accepts changes, and leases them to workers one after another."""

import json
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

LEASE_S = 5

jobs: dict[str, dict[str, Any]] = {}
lock = threading.Lock()


def claim() -> dict[str, Any] | None:
    job = next((job for job in jobs.values() if not job["done"]), None)
    if job is None or job["expires"] > time.monotonic():
        return None
    job.update(epoch=job["epoch"] + 1, expires=time.monotonic() + LEASE_S)
    return job


def handle(path: str, job: dict[str, Any]) -> object:
    match path:
        case "/submit":
            return jobs.setdefault(
                job["id"], job | {"epoch": 0, "expires": 0, "done": False}
            )
        case "/claim":
            return claim()
        case "/owns":
            return (
                not jobs[job["id"]]["done"] and jobs[job["id"]]["epoch"] == job["epoch"]
            )
        case "/finish":
            jobs[job["id"]]["done"] = True
    return {"pending": sum(not job["done"] for job in jobs.values())}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        job = json.loads(
            self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}"
        )
        with lock:
            body = json.dumps(handle(self.path, job)).encode()
        self.wfile.write(
            b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body)
        )

    do_GET = do_POST


ThreadingHTTPServer(("0.0.0.0", 80), Handler).serve_forever()
