"""A wallet whose balance is in STORE: `redis`, a `stand-in`, an HTTP `service`, or a server with an `undecoded` protocol."""

import os
import socket
import sys
import threading
from collections.abc import Callable

STORE = os.environ["STORE"]
FIXED = os.environ["FIXED"] == "true"
memory: dict[str, int] = {}


def exchange(host: bytes, message: str, port: int = 80) -> str:
    with socket.create_connection((host, port), 5) as peer:
        peer.sendall(message.encode())
        return peer.recv(999).decode()


def http(start: str, points: int | None = None, headers: str = "") -> str:
    body = "" if points is None else f'{{"points":{points}}}'
    return f"{start}\r\n{headers}Content-Type: application/json\r\nContent-Length: {len(body)}\r\n\r\n{body}"


def points_in(message: str) -> int:
    return int(message.partition('"points":')[2].split(",")[0].strip("}\n") or 0)


def ask(method: str, points: int | None = None) -> int:
    """GET reads the balance, PUT replaces it and POST adds to it."""
    if STORE == "redis":
        words = [{"GET": "GET", "PUT": "SET", "POST": "INCRBY"}[method], "wallet:7", *([] if points is None else [str(points)])]
        reply = exchange(b"store", f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words), 6379)
        return int(reply.split("\r\n")[1] or 0)
    if STORE == "undecoded":
        return points_in(exchange(b"store", f'~~~~~~~~{method} "points":{points or 0}\n'))
    return points_in(exchange(b"store", http(f"{method} /wallets/7 HTTP/1.1", points)))


def add_if_unchanged(points: int) -> bool:
    found = exchange(b"store", http("GET /wallets/7 HTTP/1.1"))
    tags = [line[5:] for line in found.split("\r\n") if line.lower().startswith("etag:")]
    condition = f"If-Match:{tags[0]}\r\n" if tags else "If-None-Match: *\r\n"
    return exchange(b"store", http("PUT /wallets/7 HTTP/1.1", points_in(found) + points, condition))[9:12] != "412"


def add(points: int) -> None:
    if FIXED and STORE == "stand-in":
        while not add_if_unchanged(points):
            pass
    elif (balance := ask("GET")) < 100:
        if FIXED:
            ask("POST", points)
        else:
            ask("PUT", balance + points)


def notify(points: int) -> None:
    """A later event has more points."""
    if not FIXED or points > memory.get("notified", 0):
        memory["notified"] = points
        ask("PUT", points)


def reset(points: int) -> None:
    memory.pop("cached", None)
    ask("PUT", points)
    if FIXED:
        memory.pop("cached", None)


def balance(_: int) -> int:
    return ask("GET")


def cached(_: int) -> int:
    if "cached" not in memory:
        memory["cached"] = ask("GET")
    return memory["cached"]


def serve(request: str) -> str:
    return http("HTTP/1.1 200 OK", globals()[request.split()[1][1:]](points_in(request)))


def keep(request: str) -> str:
    earlier = 0 if "PUT " in request else memory.get("points", 0)
    memory["points"] = earlier + points_in(request)
    return f'~~~~~~~~"points":{memory["points"]}\n' if STORE == "undecoded" else http("HTTP/1.1 200 OK", memory["points"])


def handle(peer: socket.socket, respond: Callable[[str], str]) -> None:
    with peer:
        if request := peer.recv(999).decode():
            peer.sendall(respond(request).encode())


if sys.argv[1] == "test":
    for step in os.environ["STEPS"].split():
        path, _, amount = step.partition(":")
        sent = http(f"POST /{path} HTTP/1.1", int(amount)) if amount else http(f"GET /{path} HTTP/1.1")
        assert exchange(b"web", sent)[9:12] == "200"
else:
    listener = socket.create_server(("", 80))
    while True:
        threading.Thread(target=handle, args=[listener.accept()[0], globals()[sys.argv[1]]]).start()
