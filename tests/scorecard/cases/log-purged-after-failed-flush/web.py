"""Buffers rows behind a write-ahead log. Bug: a shutdown deletes the log even if its last flush has failed."""

import json
import os
import signal
import threading
import uuid
from pathlib import Path

from framework import FIXED, call, log, serve, tls

tls()
WAL = Path("/wal")
stopping, lock = threading.Event(), threading.Lock()
buffer = {path.stem: json.loads(path.read_text()) for path in sorted(WAL.glob("*.wal"))}
log.info("Recovered %d batches", len(buffer))


def write(body):
    batch = str(uuid.uuid4())
    with lock:
        if stopping.is_set():
            return 503, {"error": "shutting down"}
        with open(WAL / "next.tmp", "w") as file:
            json.dump(body, file)
            file.flush()
            os.fsync(file)
        os.rename(WAL / "next.tmp", WAL / f"{batch}.wal")
        directory = os.open(WAL, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)
        buffer[batch] = body
    log.info("Accepted batch %s", batch)
    return 202, {"id": batch}


def flush():
    with lock:
        batches = list(buffer.items())
    for batch, body in batches:
        try:
            call("PUT", f"https://api.storage.example/lake/{batch}", body)
            del buffer[batch]
            (WAL / f"{batch}.wal").unlink()
            log.info("Flushed batch %s", batch)
        except Exception as error:
            log.error("Cannot flush %s: %r", batch, error)


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threading.Thread(
    target=serve,
    args=[{"POST /write": write, "GET /stats": lambda _: (200, {"buffered": len(buffer)})}],
    daemon=True,
).start()
while not stopping.wait(5):
    flush()
flush()
if not (FIXED and buffer):
    for path in WAL.iterdir():
        path.unlink()
    log.info("Purged the log")
