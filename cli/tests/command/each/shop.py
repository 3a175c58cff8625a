"""A server that charges under a key, apart from the route in KEYLESS, and its tests."""

import os
import sys
import time
from http.client import HTTPConnection
from socketserver import StreamRequestHandler, TCPServer

numbers = {}


def send(host, method, path, body=None, headers=None):
    connection = HTTPConnection(host, timeout=20)
    connection.request(method, path, body, headers or {})
    return connection.getresponse().status


def charge(route):
    headers = {"Content-Type": "application/json"}
    if route != os.getenv("KEYLESS"):
        number = numbers.setdefault(route, len(numbers))
        headers["Idempotency-Key"] = f"charge-{number}" if os.getenv("COUNTED") else route
    assert send("api", "POST", "/charges", f'{{"for": "{route}"}}', headers) != 422


class Handler(StreamRequestHandler):
    def handle(self):
        route = self.rfile.readline().split()[1].decode().strip("/")
        route = route.removeprefix("pay?as=")
        while self.rfile.readline().strip():
            pass
        if route == "order":
            began = time.monotonic()
            send("api", "GET", "/rates")
            is_slow = time.monotonic() > began + 1
            send("api", "GET", "/taxes")
            if is_slow and os.getenv("IF_SLOW") == "read":
                send("api", "GET", "/limits")
            elif is_slow and os.getenv("IF_SLOW") == "charge":
                charge(route)
        if os.getenv("WITH_POSTAGE"):
            charge(f"{route}-postage")
        try:
            charge(route)
        except OSError:
            charge(route)
        self.wfile.write(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")


if sys.argv[1] == "serve":
    server = TCPServer(("", 80), Handler)
    while True:
        server.handle_request()
elif sys.argv[1] != "test::unit":
    assert sys.argv[1] != "test::dependent"
    for step in sys.argv[1].removeprefix("test::").split():
        assert send("web", "POST", f"/{step}") == 204
