"""A minimal web framework on plain sockets, which starts quickly."""

import contextlib
import json
import os
import socket
import sys
import threading
import time
from collections.abc import Callable
from io import BufferedReader
from typing import Any

Json = dict[str, Any]
Response = tuple[int, Json]

FIXED = os.environ.get("FIXED") == "1"


def read_message(lines: BufferedReader) -> tuple[list[str], Json]:
    first = lines.readline().decode().split()
    size = 0
    while (line := lines.readline()) != b"\r\n":
        if not line:
            raise OSError("the head is cut short")
        if line.lower().startswith(b"content-length:"):
            size = int(line[15:])
    body = lines.read(size)
    if len(body) < size:
        raise OSError("the body is cut short")
    return first, json.loads(body) if body[:1] == b"{" else {}


def call(
    method: str,
    url: str,
    body: Json | str | None = None,
    key: str | None = None,
    timeout: float = 5,
) -> Response:
    """Returns the status and the body. The status is 0 if the outcome is unknown. A text is sent as a form."""
    host, _, path = url.split("://")[-1].partition("/")
    is_form = isinstance(body, str)
    data = body if isinstance(body, str) else "" if body is None else json.dumps(body)
    head = [
        f"{method} /{path} HTTP/1.1",
        f"Host: {host}",
        "Connection: close",
        f"Content-Length: {len(data)}",
    ]
    head += ["Content-Type: application/" + ("x-www-form-urlencoded" if is_form else "json")]
    head += [f"Idempotency-Key: {key}"] if key else []
    head += ["Authorization: Bearer sk_test_dummy"] if host == "api.stripe.com" else []
    try:
        with socket.create_connection((host, 80), timeout) as peer, peer.makefile("rb") as lines:
            peer.sendall("\r\n".join([*head, "", data]).encode())
            first, reply = read_message(lines)
            return int(first[1]), reply
    except (OSError, ValueError):
        return 0, {}


def ok(status: int) -> bool:
    return 200 <= status < 300


def must(*request: Any, **options: Any) -> Json:
    status, reply = call(*request, **options)
    assert ok(status), status
    return reply


def test(method: str, url: str, body: Json | None = None, expect: int = 200) -> Json:
    """One step of an ordinary test, which stops at its first error."""
    status, reply = call(method, url, body, timeout=30)
    if status != expect:
        sys.exit(f"expected {expect}, got {status}")
    return reply


def retry(*request: Any, **options: Any) -> Response:
    while (result := call(*request, **options))[0] in (0, 429, 500, 502, 503, 504):
        time.sleep(2)
    return result


def serve(handle: Callable[[str, Json], Response], threads: bool = True) -> None:
    """`handle(path, body)` returns a status and a body. An exception becomes a 500."""

    def answer(peer: socket.socket) -> None:
        peer.settimeout(5)
        with contextlib.suppress(OSError, ValueError), peer, peer.makefile("rb") as lines:
            first, body = read_message(lines)
            try:
                status, reply = handle(first[1], body)
            except Exception as error:
                print(repr(error), flush=True)
                status, reply = 500, {}
            data = json.dumps(reply)
            head = f"HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: {len(data)}"
            peer.sendall(f"{head}\r\n\r\n{data}".encode())

    listener = socket.create_server(("", 80))
    while True:
        peer = listener.accept()[0]
        if threads:
            threading.Thread(target=answer, args=[peer]).start()
        else:
            answer(peer)


def every(seconds: float, job: Callable[[], object]) -> None:
    def loop() -> None:
        while True:
            time.sleep(seconds)
            try:
                job()
            except Exception as error:
                print(repr(error), flush=True)

    threading.Thread(target=loop).start()
