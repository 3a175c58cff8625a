"""A shop on SQLite that gives up on an order if its carrier fails, and a test that also checks two addresses."""

import contextlib
import socket
import sqlite3
import sys
import time


def call(host, line, body=""):
    """Whether the request has succeeded."""
    with contextlib.suppress(OSError), socket.create_connection((host.encode(), 80), 3) as peer:
        head = f"{line} HTTP/1.1\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"
        peer.sendall(f"{head}\r\n\r\n{body}".encode())
        return b" 20" in peer.recv(999)[:12]
    return False


def serve():
    db = sqlite3.connect("shop.db", isolation_level=None)
    db.execute("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, item, state, code, is_void, is_held, reason)")
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as peer:
            request = peer.recv(999).decode()
            if not request:
                continue
            peer.sendall(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\n\r\n")
        if request.startswith("PUT"):
            call("catalog", "PUT /prices/mug", request.split("\r\n\r\n")[1])
            continue
        db.execute("INSERT INTO orders (item, state) VALUES ('mug', 'open')")
        is_shipped = call("carrier", "POST /parcels", '{"item": "mug"}')
        db.execute("UPDATE orders SET state = ?", ["shipped" if is_shipped else "declined"])


if sys.argv[1] == "serve":
    serve()
assert socket.gethostbyname(b"carrier").startswith("93.184.")
assert socket.gethostbyname(b"catalog").startswith("192.168.")
call("shop", "POST /orders", '{"item": "mug"}')
for cents in (1000, 1200):
    time.sleep(5)
    call("shop", "PUT /price", f'{{"cents": {cents}}}')
