"""A bank on SQLite, and a test that never tries again. MODE has the words that choose its bugs and fixes."""

import contextlib
import os
import socket
import sqlite3
import sys

MODE = os.environ.get("MODE", "").split()
LOGIN = "X-Login: opensesame\r\n"
SCHEMA = """
PRAGMA synchronous = EXTRA;
CREATE TABLE IF NOT EXISTS accounts AS SELECT 'ann' AS name, 1000 AS cents UNION SELECT 'bob', 1000;
CREATE TABLE IF NOT EXISTS cards (id INTEGER PRIMARY KEY, holder, state);
"""


def send(host, line):
    """Whether the request has succeeded."""
    with contextlib.suppress(OSError), socket.create_connection((host.encode(), 80), 3) as peer:
        peer.sendall(f"{line} HTTP/1.1\r\n{LOGIN}Content-Length: 0\r\n\r\n".encode())
        return b" 20" in peer.recv(999)[:12]
    return False


def transfer(db):
    if "atomic" in MODE:
        db.execute("BEGIN")
    db.execute("UPDATE accounts SET cents = cents - 300 WHERE name = 'ann'")
    if not send("outside", "GET /limits"):
        db.rollback()
        return False
    db.execute("UPDATE accounts SET cents = cents + 300 WHERE name = 'bob'")
    db.commit()
    return True


def add_card(db):
    if "once" not in MODE or not db.execute("SELECT 1 FROM cards").fetchone():
        db.execute("INSERT INTO cards VALUES (NULL, 'ann', 'ordered')")
    return True


def issue_card(db):
    if db.execute("SELECT 1 FROM cards").fetchone():
        raise FileExistsError
    db.execute("INSERT INTO cards VALUES (NULL, 'ann', 'ordered')")
    return send("outside", "GET /limits") and db.execute("UPDATE cards SET state = 'issued'")


def delete_cards(db):
    return db.execute("DELETE FROM cards")


def serve():
    db = sqlite3.connect("bank.db", isolation_level=None)
    db.executescript(SCHEMA)
    handlers = {b"POST /cards": add_card, b"DELETE /cards": delete_cards, b"POST /issues": issue_card}
    listener = socket.create_server(("", 80))
    while True:
        with contextlib.suppress(OSError), listener.accept()[0] as peer:
            line, _, headers = peer.recv(999).partition(b" HTTP")
            if LOGIN.encode() in headers:
                body = ""
                try:
                    status = "200 OK" if handlers.get(line, transfer)(db) else "500 Internal Server Error"
                except FileExistsError:
                    status, body = "409 Conflict", "the card already exists"
                peer.sendall(f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
        if "prints" in MODE and db.execute("SELECT 1 FROM cards WHERE state = 'ordered'").fetchone():
            state = "printed" if send("outside", "POST /prints") else "declined"
            db.execute("UPDATE cards SET state = ?", [state])


if sys.argv[1] == "serve":
    serve()
elif sys.argv[1] == "transfer":
    send("bank", "POST /transfers")
elif sys.argv[1] == "issue":
    sys.exit(not send("bank", "POST /issues"))
elif sys.argv[1] == "both":
    send("bank", "POST /transfers")
    send("bank", "POST /gifts")
else:
    while not send("bank", "POST /cards"):
        pass
    if sys.argv[1] == "tidy":
        send("bank", "DELETE /cards")
