"""Leases one job to a worker at a time, and stores the job's result."""

import json
import sys
import time
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock

LEASE_SECONDS = 30


class Job:
    def __init__(self, *, fenced: bool) -> None:
        self.fenced = fenced
        self.lock = Lock()
        self.epoch = 0
        self.expires_at = 0.0
        self.result: str | None = None

    def lease(self) -> int | None:
        """Returns the epoch of a new lease, unless the job is leased or finished."""
        with self.lock:
            if self.result is not None or time.monotonic() < self.expires_at:
                return None
            self.epoch += 1
            self.expires_at = time.monotonic() + LEASE_SECONDS
            return self.epoch

    def write(self, epoch: int, result: str) -> bool:
        with self.lock:
            # Without this check, a worker can still write after it has been replaced.
            if self.fenced and epoch != self.epoch:
                return False
            self.result = result
            print(json.dumps({"event": "wrote", "epoch": epoch, "result": result}))
            return True


job = Job(fenced="--fenced" in sys.argv)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.respond(HTTPStatus.OK, job.result)

    def do_POST(self) -> None:
        self.respond(HTTPStatus.OK, job.lease())

    def do_PUT(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        accepted = job.write(body["epoch"], body["result"])
        self.respond(HTTPStatus.OK if accepted else HTTPStatus.CONFLICT, None)

    def respond(self, status: HTTPStatus, value: int | str | None) -> None:
        body = json.dumps(value).encode()
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer(("", 8000), Handler).serve_forever(poll_interval=60)
