"""Buffers a row behind a log. Unless FIXED is set, a shutdown deletes the log even if its last flush has failed."""

import os
import signal
import socket
import sys
import threading
from pathlib import Path

LOG = Path("/wal/row")


def send(host: str, request: str) -> bool:
    try:
        with socket.create_connection((host.encode(), 80), timeout=5) as connection:
            connection.sendall(f"{request} HTTP/1.1\r\nHost: {host}\r\nContent-Length: 0\r\n\r\n".encode())
            return connection.recv(4096).startswith(b"HTTP/1.1 2")
    except OSError:
        return False


def serve() -> None:
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as connection:
            if connection.recv(4096):
                LOG.touch()
                os.sync()
                connection.sendall(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n")


def flush() -> None:
    if LOG.exists() and send("storage", "PUT /rows/7"):
        LOG.unlink()


if sys.argv[1] == "write":
    sys.exit(not send("web", "POST /rows"))
stopping = threading.Event()
signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threading.Thread(target=serve, daemon=True).start()
while not stopping.wait(5):
    flush()
flush()
if not os.environ.get("FIXED"):
    LOG.unlink(missing_ok=True)
