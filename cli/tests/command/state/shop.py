"""A shop whose payments ignore their keys unless it is `fixed`. The other words of MODE should change no verdict."""

import gzip
import http.client
import json
import os
import random
import socket
import sqlite3
import string
import sys
import time
import uuid
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

MODE = os.environ["MODE"].split()
orders = {}
keys = {}


def new_id():
    if "serial" in MODE:
        return str(len(orders) + 1)
    return "".join(random.choices(string.ascii_letters, k=9)) if "letters" in MODE else str(uuid.uuid4())


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        key = self.headers["Idempotency-Key"]
        is_new = key not in keys
        order = keys.setdefault(key, request.get("order") or new_id())
        if is_new or "fixed" not in MODE:
            orders[order] = orders.get(order, 0) + request["cents"]
        if "files" in MODE:
            Path(f"order_{order}.json").write_text(json.dumps({"cents": orders[order]}))
        self.respond(200, {"id": order})

    def do_GET(self):
        order = Path(self.path).stem
        self.respond(200 if order in orders else 404, {"id": order, "cents": orders.get(order)})
        if order == "download":
            self.connection.shutdown(socket.SHUT_WR)
            time.sleep(0.5)
            sqlite3.connect("views.db").executescript("CREATE TABLE IF NOT EXISTS views (n); INSERT INTO views VALUES (1)")

    def respond(self, status, answer):
        body = json.dumps(answer).encode()
        self.send_response(status)
        if "gzip" in MODE:
            body = gzip.compress(body)
            self.send_header("Content-Encoding", "gzip")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def call(path, body=None):
    connection = http.client.HTTPConnection("shop", timeout=5)
    connection.request("POST" if body else "GET", path, body and json.dumps(body), {"Idempotency-Key": path})
    answer = connection.getresponse().read()
    return json.loads(gzip.decompress(answer) if "gzip" in MODE else answer)


if sys.argv[1] == "serve":
    HTTPServer(("", 80), Handler).serve_forever(3600 if "timer" in MODE else 5)
if "download" in MODE:
    call("/download")
order = call("/orders", {"cents": 0})["id"]
call("/payments", {"order": order, "cents": 25})
if "files" not in MODE:
    call(f"/orders/{order}.json")
