"""A shop that charges orders. MODE selects how it treats an error of the payment API."""

import json
import os
import sys
import time

import light_http

MODE = os.environ.get("MODE")
orders: dict[str, str] = {}


def call(host: str, method: str, path: str, body: object = None) -> bytes | None:
    try:
        response = light_http.request(host, method, path, json.dumps(body), {"Key": json.dumps(body)})
    except OSError:
        return None
    return response.body if response.status < 300 else None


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


def handle(request: light_http.Request) -> None:
    order = json.loads(request.body or "null")
    if request.method == "GET":
        status, text = 200, "\n".join(["orders", *map(" ".join, orders.items())])
    elif request.path == "/cancellations":
        orders[order] = "cancelled"
        status, text = 200, "done"
    else:
        status, text = place(order)
    request.respond(status, text.encode())


def serve() -> None:
    server = light_http.Server(handle, poll=20 if MODE == "later" else None)
    while True:
        server.serve_once()
        for order, state in orders.items():
            is_due = MODE == "later" and state == "placed"
            if is_due and call("pay", "POST", "/charges", {"order": order}):
                orders[order] = "charged"


match sys.argv[1]:
    case "serve":
        serve()
    case "order":
        for name in ("ann", "bob", "cy"):
            assert call("shop", "POST", "/orders", name) == b"paid"
    case "cancel":
        assert call("shop", "POST", "/orders", "ann")
        time.sleep(2)
        assert call("shop", "POST", "/cancellations", "ann")
