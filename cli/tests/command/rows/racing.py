"""A queue on SQLite, whose jobs get their revisions in the order of the clients."""

import contextlib
import socket
import sys
import time

SCHEMA = """
PRAGMA synchronous = EXTRA;
CREATE TABLE IF NOT EXISTS jobs (id INTEGER PRIMARY KEY, target UNIQUE, state, revision);
"""
FINISH = """
UPDATE jobs SET state = 'done', revision = (SELECT count(revision) + 1 FROM jobs) WHERE target = ? AND state = 'queued'
"""


def serve(mode):
    import _sqlite3 as sqlite3  # It starts faster than the full module.

    db = sqlite3.connect("jobs.db", isolation_level=None)
    db.executescript(SCHEMA)
    # The reverse order is right too.
    queue = db.execute("SELECT target FROM jobs ORDER BY id DESC").fetchall() if mode == "resumes" else []
    listener = socket.create_server(("", 80))
    while True:
        listener.settimeout(10 if queue else None)
        try:
            peer, _ = listener.accept()
        except TimeoutError:
            db.execute(FINISH, queue.pop(0))
            continue
        with contextlib.suppress(OSError), peer:
            if target := peer.recv(999).decode().partition("\r\n\r\n")[2]:
                db.execute("INSERT OR IGNORE INTO jobs VALUES (NULL, ?, 'queued', NULL)", [target])
                queue.append([target])
                peer.sendall(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n")


def submit(target):
    while True:
        with contextlib.suppress(OSError), socket.create_connection((b"web", 80), 3) as peer:
            peer.sendall(f"POST /jobs HTTP/1.1\r\nContent-Length: {len(target)}\r\n\r\n{target}".encode())
            if b" 202" in peer.recv(999):
                return
        time.sleep(1)


{"serve": serve, "submit": submit}[sys.argv[1]](sys.argv[2])
