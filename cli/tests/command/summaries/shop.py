"""Announces an order, charges it and stores it. Each call is retried, with a key only if FIXED is set."""

import contextlib
import os
import socket
import sqlite3
import sys


def post(host, path):
    key = f"Idempotency-Key: {path}\r\n" if "FIXED" in os.environ else ""
    with contextlib.suppress(OSError), socket.create_connection((host.encode(), 80), 3) as peer:
        peer.sendall(f"POST {path} HTTP/1.1\r\n{key}Content-Length: 0\r\n\r\n".encode())
        return b" 20" in peer.recv(999)[:12]
    return False


def serve():
    db = sqlite3.connect("shop.db", isolation_level=None)
    db.executescript("PRAGMA synchronous = EXTRA; CREATE TABLE IF NOT EXISTS orders (state PRIMARY KEY)")
    listener = socket.create_server(("", 80))
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as peer:
            if not peer.recv(999):
                continue
            while not post("chat", "/messages"):
                pass
            while not post("bank", "/charges"):
                pass
            db.execute("INSERT OR IGNORE INTO orders VALUES ('paid')")
            peer.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")


if sys.argv[1] == "serve":
    serve()
else:
    sys.exit(not post("shop", "/orders"))
