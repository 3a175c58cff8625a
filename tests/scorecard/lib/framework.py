"""Routes, TLS, logging and stores for the models of bug reports. Unlike in `kit`, a failed call raises."""

import contextlib
import functools
import json
import logging
import os
import re
import ssl
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

FIXED = os.environ.get("FIXED") == "1"
logging.basicConfig(level=logging.INFO, format="%(asctime)s %(levelname)s %(message)s")
log = logging.getLogger("app")
tls = functools.cache(ssl.create_default_context)


def call(
    method: str,
    url: str,
    body: object = None,
    headers: dict[str, str] | None = None,
    timeout: float = 10,
) -> Any:
    """Raises unless the answer is a whole 2xx."""
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(
        url, data, {"Content-Type": "application/json", **(headers or {})}, method=method
    )
    with urllib.request.urlopen(
        request, timeout=timeout, context=tls() if url.startswith("https") else None
    ) as response:
        return json.loads(response.read() or "{}")


def status_of(method: str, url: str) -> int:
    try:
        call(method, url)
        return 200
    except urllib.error.HTTPError as error:
        return error.code


def wait_for(condition: Callable[[], object], seconds: int = 30) -> None:
    for _ in range(seconds // 2):
        time.sleep(2)
        if condition():
            return
    raise AssertionError("timed out")


@contextlib.contextmanager
def transaction(autocommit: bool = False) -> Iterator[Any]:
    import psycopg2

    connection = psycopg2.connect(
        "postgres://postgres@db/postgres",
        sslmode="disable",
        connect_timeout=10,
        keepalives_idle=10,
        keepalives_interval=5,
        keepalives_count=3,
    )
    connection.autocommit = autocommit
    try:
        yield connection.cursor()
        connection.commit()
    finally:
        connection.close()


def connect_redis() -> Any:
    import redis

    return redis.Redis.from_url(
        "redis://redis", decode_responses=True, socket_timeout=15, socket_connect_timeout=5
    )


def serve(routes: dict[str, Callable[..., tuple[int, Any]]], port: int = 8000) -> None:
    """routes maps "METHOD /pattern" to a function of (body, *groups) that returns (status, body)."""

    class Handler(BaseHTTPRequestHandler):
        def dispatch(self) -> None:
            body = json.loads(self.rfile.read(int(self.headers.get("Content-Length", 0))) or "{}")
            status, answer = 404, {"error": "not found"}
            for pattern, route in routes.items():
                if match := re.fullmatch(pattern, f"{self.command} {self.path}"):
                    try:
                        status, answer = route(body, *match.groups())
                    except Exception as error:
                        log.error("%s %s: %r", self.command, self.path, error)
                        status, answer = 500, {"error": "internal error"}
            data = json.dumps(answer, default=str).encode()
            head = f"HTTP/1.1 {status} -\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: {len(data)}\r\n\r\n"
            self.wfile.write(head.encode() + data)

        do_GET = do_POST = do_PUT = do_DELETE = dispatch

    ThreadingHTTPServer(("0.0.0.0", port), Handler).serve_forever()
