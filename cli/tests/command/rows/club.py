"""A club on PostgreSQL or SQLite, whose test sends one request at a time. MODE has the words that choose its bugs."""

import os
import socket
import sqlite3
import struct
import sys
import threading
import time

MODE = os.environ.get("MODE", "").split()


class Postgres:
    """A session that returns the first value of each result."""

    def __init__(self, database="club"):
        self.stream = socket.create_connection((b"db", 5432)).makefile("rwb")
        self.exchange(b"", b"\0\3\0\0user\0postgres\0database\0" + database.encode() + b"\0\0")

    def __call__(self, statement):
        return self.exchange(b"Q", statement.encode() + b"\0")

    def exchange(self, tag, body):
        self.stream.write(tag + struct.pack("!I", len(body) + 4) + body)
        self.stream.flush()
        value = None
        while True:
            tag, length = struct.unpack("!cI", self.stream.read(5))
            body = self.stream.read(length - 4)
            if tag == b"D" and value is None:
                value = body[6:].decode()
            if tag == b"Z":
                return value


def sqlite():
    db = sqlite3.connect("club.db", isolation_level=None)
    return lambda statement: (db.execute(statement).fetchall() or [[None]])[0][0]


connect = sqlite if "sqlite" in MODE else Postgres


def deposit(db, _):
    db("UPDATE members SET points = points + 100 WHERE id = 7")
    return 200


def reward(db, _):
    db("BEGIN")
    locked = db("SELECT points FROM members WHERE id = 7 FOR UPDATE")
    db("INSERT INTO jobs VALUES (8, 'done')")
    db(f"UPDATE members SET points = {locked} + 5 WHERE id = 7")
    db("COMMIT")
    return 200


def rename(db, _):
    points = db("SELECT points FROM members WHERE id = 7")
    others = f", points = {points}" if "saves-all" in MODE else ""
    db(f"UPDATE members SET name = 'Ann', edited = {time.time()}{others} WHERE id = 7")
    return 200


def edit(db, request):
    version, name = request.split("If-Match: ")[1].split("\r\n\r\n")
    if db("SELECT version FROM members WHERE id = 7") != version:
        return 412
    guard = "" if "checks-early" in MODE else f" AND version = {version}"
    is_saved = db(f"UPDATE members SET name = '{name}', version = version + 1 WHERE id = 7{guard} RETURNING 1")
    return 200 if is_saved else 412


def admit(db, _):
    if db("SELECT name FROM members WHERE id = 7") == "Guest":
        return 409
    guard = "" if "checks-early" in MODE else " AND name <> 'Guest'"
    return 200 if db(f"UPDATE members SET name = 'Guest' WHERE id = 7{guard} RETURNING 1") else 409


def enqueue(db, _):
    db("INSERT INTO jobs VALUES (7, 'queued', now() + '2 s')")
    return 201


def cancel(db, _):
    if db("SELECT state FROM jobs WHERE id = 7") != "queued":
        return 409
    guard = "" if "cancels-blindly" in MODE else " AND state = 'queued'"
    return 200 if db(f"UPDATE jobs SET state = 'cancelled' WHERE id = 7{guard} RETURNING 1") else 409


def work():
    db = connect()
    guard = "" if "claims-blindly" in MODE else " AND state = 'queued'"
    while True:
        job = db("SELECT id FROM jobs WHERE state = 'queued' AND due < now()")
        if job and db(f"UPDATE jobs SET state = 'running' WHERE id = {job}{guard} RETURNING 1"):
            db("UPDATE members SET points = points - 5 WHERE id = 7")
            db(f"UPDATE jobs SET state = 'done' WHERE id = {job}")
        time.sleep(1)


def handle(peer):
    with peer:
        if request := peer.recv(999).decode():
            status = globals()[request.split()[1][1:]](connect(), request)
            peer.sendall(b"HTTP/1.1 %d -\r\nContent-Length: 0\r\n\r\n" % status)


def serve():
    if "sqlite" in MODE:
        db = connect()
        db("CREATE TABLE IF NOT EXISTS members AS SELECT 7 id, 'A' name, 0 points, 0 edited")
    listener = socket.create_server(("", 80))
    while True:
        threading.Thread(target=handle, args=[listener.accept()[0]]).start()


def send(step):
    """A step is a path, and may have a version and a body."""
    path, _, rest = step.partition(":")
    version, _, body = rest.partition(":")
    with socket.create_connection((b"web", 80), 3) as peer:
        peer.sendall(f"POST /{path} HTTP/1.1\r\nContent-Length: {len(body)}\r\nIf-Match: {version}\r\n\r\n{body}".encode())
        assert peer.recv(999)[9:11] in (b"20", b"40")


def test(*steps):
    for step in steps:
        try:
            send(step)
        except OSError:
            send(step)
    if "drops" in MODE:
        Postgres("postgres")("DROP DATABASE club WITH (FORCE)")


globals()[sys.argv[1]](*sys.argv[2:])
