"""A wallet whose client repeats a deposit. STORE says where the balance is, and FIXED makes a deposit count once."""

import http.client
import json
import os
import socket
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

STORE = os.environ.get("STORE", "")
KEY = os.environ["API_KEY"]
NOTE = "<b>\x1b[2J\n::error::x"
deposits = []
session = os.urandom(8).hex()


def redis(*words):
    with socket.create_connection(("redis", 6379)) as connection:
        for command in [["AUTH", "opensesame"], ["SELECT", "3"], words]:
            parts = [f"${len(word)}\r\n{word}\r\n" for word in command]
            connection.sendall(f"*{len(parts)}\r\n{''.join(parts)}".encode())
            assert not connection.recv(100).startswith(b"-")


def store(deposit):
    deposits.append(deposit)
    if STORE == "file":
        Path("/data/deposits.json").write_text(json.dumps(deposits))
    elif STORE == "redis":
        redis("INCRBY", "string:ann", "30")
        redis("HINCRBY", "hash:ann", "cents", "30")
        redis("RPUSH", "list:ann", json.dumps(deposit))
        redis("SADD", "set:ann", json.dumps({"cents": 30, "id": len(deposits)}))
        redis("ZINCRBY", "sorted:ann", "30", "cents")
        redis("XADD", "stream:ann", "*", "cents", "30")
        redis("SET", "cache:ann", str(len(deposits)), "EX", "9000")


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        deposit = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        deposit["password"] = "hunter" + "two"
        if not (os.environ.get("FIXED") and deposit in deposits):
            store(deposit)
        self.respond(200, {})

    def do_DELETE(self):
        redis("FLUSHDB")
        self.respond(200, {})

    def do_GET(self):
        is_known = (self.headers["Cookie"], self.headers["X-Api-Key"]) == (f"s={session}", KEY)
        self.respond(200 if is_known else 401, {"cents": sum(one["cents"] for one in deposits)})

    def respond(self, status, answer):
        self.send_response(status)
        self.send_header("Set-Cookie", f"s={session}")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())


def call(method, path, body=None, cookie=""):
    while True:
        try:
            connection = http.client.HTTPConnection("wallet", timeout=5)
            connection.request(method, path, body, {"Cookie": cookie, "X-Api-Key": KEY})
            return connection.getresponse().headers["Set-Cookie"]
        except OSError:
            pass


if sys.argv[1] == "serve":
    HTTPServer(("", 80), Handler).serve_forever()
cookie = call("POST", "/deposits", json.dumps({"account": "ann", "cents": 30, "note": NOTE}))
if sys.argv[1] == "read":
    call("GET", "/balance", cookie=cookie)
elif sys.argv[1] == "tidy":
    call("DELETE", "/deposits")
