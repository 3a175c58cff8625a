"""Charges at a stand-in, and retries much later. The arguments are a role and settings such as `retry=1200`."""

import json
import socket
import sys
import threading
import time

SETTINGS = dict(one.split("=") for one in sys.argv[2:])
ORDER = {"type": "object", "properties": {"order": {"type": "string"}}, "required": ["order"]}


def message(start, body, headers=""):
    text = json.dumps(body)
    head = f"{start}\r\n{headers}Content-Type: application/json\r\nContent-Length: {len(text)}"
    return f"{head}\r\nConnection: close\r\n\r\n{text}".encode()


def receive(peer):
    """Returns the first line and the body of a message."""
    with peer.makefile("rb") as stream:
        start, size = stream.readline().decode(), 0
        while line := stream.readline().strip().lower():
            if line.startswith(b"content-length:"):
                size = int(line.split(b":")[1])
        return start, stream.read(size)


def post(path, body, headers=""):
    """Returns the created object, or None after an error."""
    with socket.create_connection((b"pay", 80), timeout=5) as peer:
        peer.sendall(message(f"POST {path} HTTP/1.1", body, f"Host: pay\r\n{headers}"))
        status, text = receive(peer)
    return json.loads(text) if " 20" in status else None


def charge(order):
    return post("/charges", {"order": order}, f"Idempotency-Key: {order}\r\n" if "keyed" in SETTINGS else "")


def retry(order):
    time.sleep(int(SETTINGS["retry"]))
    created = charge(order)
    if "refund" in SETTINGS:
        time.sleep(int(SETTINGS["refund"]))
        post("/refunds", {"charge": created["id"]})


def bill(order):
    if not charge(order):
        threading.Thread(target=retry, args=[order]).start()


def job():
    time.sleep(1)
    bill("book")
    while True:
        time.sleep(3600)
        if "hourly" in SETTINGS:
            post(SETTINGS["hourly"], {"order": "subscription"})


def batch():
    if "signup" in SETTINGS:
        post("/charges", {"order": "signup"}, "Idempotency-Key: signup\r\n")
    time.sleep(int(SETTINGS["after"]))
    while not charge("book"):
        time.sleep(int(SETTINGS["retry"]))
    threading.Event().wait()


def respond(request):
    if request["method"] == "tools/list":
        return {"tools": [{"name": "create_charge", "inputSchema": ORDER}]}
    if request["method"] == "tools/call":
        bill(request["params"]["arguments"]["order"])
        return {"content": [{"type": "text", "text": "accepted"}]}
    return {"protocolVersion": "2025-11-25"}


def adapter():
    listener = socket.create_server(("", 80))
    while True:
        with listener.accept()[0] as peer:
            request = json.loads(receive(peer)[1] or "{}")
            if "id" in request:
                response = {"jsonrpc": "2.0", "id": request["id"], "result": respond(request)}
                peer.sendall(message("HTTP/1.1 200 OK", response))
            else:
                peer.sendall(b"HTTP/1.1 202 Accepted\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")


globals()[sys.argv[1]]()
