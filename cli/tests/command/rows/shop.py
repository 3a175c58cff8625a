"""A shop on SQLite. MODE has the words that choose its bugs and fixes."""

import contextlib
import os
import socket
import sys
import time

MODE = os.environ.get("MODE", "").split()
SCHEMA = """
PRAGMA synchronous = EXTRA;
CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, item, state, password);
CREATE TABLE IF NOT EXISTS wallet AS SELECT 0 AS points;
"""


def post(host, path, port=80):
    """Whether the request has succeeded."""
    with contextlib.suppress(OSError), socket.create_connection((host.encode(), port), 3) as peer:
        peer.sendall(f"POST {path} HTTP/1.1\r\nKey: {path}\r\nContent-Length: 0\r\n\r\n".encode())
        return b" 20" in peer.recv(999)[:12]
    return False


def order(db):
    if "once" in MODE and db.execute("SELECT 1 FROM orders").fetchone():
        return
    state = "open"
    if "charges" in MODE:
        state = "paid" if post("pay", "/charges") else "failed"
    db.execute("INSERT INTO orders VALUES (NULL, 'mug\x1b[1m<b>', ?, 'hunter2hunter2')", [state])


def reward(db):
    """Runs after the response. It is attempted again after ten minutes if its report is not confirmed."""
    while True:
        guard = " WHERE points = 0" if "once" in MODE else ""
        db.execute("UPDATE wallet SET points = points + 100" + guard)
        if post("pay", "/reports", 8000):
            return
        time.sleep(600)


def serve():
    import _sqlite3 as sqlite3  # It starts faster than the full module.

    if "forgets" in MODE and os.path.exists("shop.db"):
        os.remove("shop.db")
    db = sqlite3.connect("shop.db", isolation_level=None)
    db.executescript(SCHEMA)
    if "logs" in MODE and db.execute("SELECT 1 FROM orders").fetchone():
        db.executescript("CREATE TABLE IF NOT EXISTS app_log (line); INSERT INTO app_log VALUES ('unclean shutdown')")
    listener = socket.create_server(("", 80))
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as peer:
            if not peer.recv(999):
                continue
            order(db)
            peer.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        if "rewards" in MODE:
            reward(db)
        if "ships" in MODE:
            time.sleep(1)
            db.execute("UPDATE orders SET state = 'shipped'")


if sys.argv[1] == "serve":
    serve()
while not post("shop", "/orders"):
    time.sleep(1)
