"""A bank and its tests. STORE says where the balances are, and a deposit is not safe to repeat."""

import contextlib
import os
import socket
import sys
import threading
import time

STORE = os.environ.get("STORE")
memory = {}
cached = {}


def exchange(host, port, text):
    with socket.create_connection((host.encode(), port), 30) as peer:
        peer.sendall(text.encode())
        return peer.recv(999).decode()


def redis(*words):
    return exchange("cache", 6379, f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words))


def load(account):
    if STORE == "redis":
        return int(redis("GET", account).split("\r\n")[1] or 0)
    return memory.get(account, 0)


def add(account, amount):
    balance = load(account) + amount
    # A read before the write fills the cache with the old balance.
    cached.clear()
    if STORE == "redis":
        redis("SET", account, str(balance))
    else:
        memory[account] = balance
    if STORE == "files":
        with open(f"/data/{account}.json", "w") as file:
            file.write(f'{{"balance": {balance}}}')


def handle(peer):
    with contextlib.suppress(OSError), peer:
        request = peer.recv(999).decode()
        if not request:
            return
        if request.startswith("POST"):
            add("savings", int(request.split("amount=")[1]))
            body = "{}"
        else:
            body = cached.setdefault("savings", f'{{"balance": {load("savings")}}}')
        head = f"HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nContent-Length: {len(body)}"
        peer.sendall(f"{head}\r\n\r\n{body}".encode())


def serve():
    listener = socket.create_server(("", 80))
    while True:
        threading.Thread(target=handle, args=[listener.accept()[0]]).start()


def call(line, body="", headers=""):
    """Whether the request has succeeded."""
    with contextlib.suppress(OSError):
        request = f"{line} HTTP/1.1\r\nHost: bank\r\n{headers}Content-Length: {len(body)}\r\n\r\n{body}"
        return exchange("bank", 80, request).startswith("HTTP/1.1 200")
    return False


def deposit():
    while not call("POST /deposits", "amount=70"):
        time.sleep(1)


STEPS = {
    "serve": serve,
    "deposit": deposit,
    "deposit-once": lambda: call("POST /deposits", "amount=70", "Idempotency-Key: d-1\r\n"),
    "bonus": lambda: call("POST /bonuses", "amount=25"),
    "read": lambda: call("GET /balance"),
}
for step in sys.argv[1:]:
    STEPS[step]()
