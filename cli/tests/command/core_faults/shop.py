"""A store and its clients. Each client has one bug, which FIXED=1 removes."""

import json
import os
import socket
import sys
import time
from threading import Thread

FIXED = bool(os.getenv("FIXED"))


def emit(event, **fields):
    print(json.dumps({"event": event, **fields}), flush=True)


def serve(connection, values):
    """Serves GET /KEY, PUT /KEY?VALUE, and POST /KEY?VALUE, which stores only a key's first value."""
    with connection:
        try:
            method, target, *_ = connection.recv(999).decode().split()
            key, _, value = target[1:].partition("?")
            if method == "PUT" or (method == "POST" and key not in values):
                values[key] = value
                emit("stored", key=key, value=value)
            connection.sendall(f"HTTP/1.0 200 OK\r\n\r\n{values.get(key, '')}".encode())
        except (OSError, ValueError):
            pass


def store():
    server, values = socket.create_server(("", 80)), {}
    while True:
        Thread(target=serve, args=(server.accept()[0], values)).start()


def call(method, target):
    """Returns the key's value, or None if the request failed."""
    try:
        with socket.create_connection((b"store", 80), timeout=10) as connection:
            connection.sendall(f"{method} /{target} HTTP/1.1\r\n\r\n".encode())
            head, _, body = connection.recv(999).decode().partition("\r\n\r\n")
            return body if " 200 " in head else None
    except OSError:
        return None


def book(name, delay):
    """Checks that a seat is free, and then takes it."""
    time.sleep(float(delay))
    if call("GET", "seat") == "":
        call("POST" if FIXED else "PUT", f"seat?{name}")


def pay():
    """Looks an unanswered payment up, and takes a failed lookup for a missing payment."""
    if call("PUT", "seat?paid") is None:
        found = call("GET", "seat")
        if found == "" or (found is None and not FIXED):
            call("PUT", "seat?paid")


def work():
    """The first worker runs the job. Any worker that restarts takes it for abandoned."""
    name, has_restarted = socket.gethostname(), os.path.exists("/tmp/started")
    open("/tmp/started", "w").close()
    if (name == "worker-1" or has_restarted) and call("GET", "seat") == "":
        call("POST" if FIXED else "PUT", f"seat?{name}")
    while True:
        time.sleep(1000)
        call("GET", "seat")


def give_up():
    """Fails at any error. After a long pause, it also writes twice."""
    began = time.monotonic()
    if any(call("PUT", f"{key}?a") is None for key in ("seat", "meal", "drink")):
        sys.exit(1)
    if call("GET", "seat") and 30 < time.monotonic() - began < 40:
        call("PUT", "seat?b")


globals()[sys.argv[1]](*sys.argv[2:])
