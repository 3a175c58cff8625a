"""A shop that charges orders. MODE selects how it treats an error of the payment API."""

import http.client
import json
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

MODE = os.environ.get("MODE")
orders: dict[str, str] = {}


def call(host: str, method: str, path: str, body: object = None) -> bytes | None:
    connection = http.client.HTTPConnection(host, timeout=5)
    try:
        connection.request(method, path, json.dumps(body), {"Key": json.dumps(body)})
        response = connection.getresponse()
        return response.read() if response.status < 300 else None
    except (OSError, http.client.HTTPException):
        return None


def place(order: str) -> tuple[int, str]:
    orders[order] = "placed"
    if MODE == "later" or call("pay", "POST", "/charges", {"order": order}):
        return 200, "paid"
    if MODE == "alerts":
        call("pay", "POST", "/alerts", {"text": "A charge has failed"})
    if MODE == "forgets":
        orders.clear()
    if MODE == "says-so":
        return 200, "declined"
    return (502 if MODE in ("returns", "forgets") else 200), "paid"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/cancellations":
            orders[order] = "cancelled"
            self.answer(200, "done")
        else:
            self.answer(*place(order))

    def do_GET(self) -> None:
        self.answer(200, "\n".join(["orders", *map(" ".join, orders.items())]))

    def answer(self, status: int, text: str) -> None:
        head = f"HTTP/1.0 {status} -\r\nContent-Length: {len(text)}\r\n\r\n"
        self.wfile.write((head + text).encode())


def serve() -> None:
    server = HTTPServer(("", 80), Handler)
    server.timeout = 20
    while True:
        server.handle_request()
        for order, state in orders.items():
            is_due = MODE == "later" and state == "placed"
            if is_due and call("pay", "POST", "/charges", {"order": order}):
                orders[order] = "charged"


match sys.argv[1]:
    case "serve":
        serve()
    case "dump":
        print((call("shop", "GET", "/") or b"").decode())
    case "order":
        for name in ("ann", "bob", "cy"):
            assert call("shop", "POST", "/orders", name) == b"paid"
    case "cancel":
        assert call("shop", "POST", "/orders", "ann")
        time.sleep(2)
        assert call("shop", "POST", "/cancellations", "ann")
