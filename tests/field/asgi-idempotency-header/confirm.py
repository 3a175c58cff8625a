"""Loses one Redis command or response, before or after the endpoint runs. Every retry gets 409."""

import http.client
import time
from contextlib import ExitStack, closing, suppress

from loopback import HOST, Process, Proxy, Redis, check, free_port


def post(port: int, order: str) -> int:
    with closing(http.client.HTTPConnection(HOST, port, timeout=10)) as connection:
        connection.request("POST", f"/orders/{order}", headers={"Idempotency-Key": order})
        return connection.getresponse().status


def confirm(stack: ExitStack, redis: Redis, proxy: Proxy, charges: int) -> None:
    port = free_port()
    command = ["python3", "-m", "uvicorn", "api:app", f"--host={HOST}", f"--port={port}"]
    api = Process(stack, *command, REDIS_URL=f"redis://{HOST}:{proxy.port}")
    check(api.prints("Uvicorn running"), "the server starts")
    redis.query("FLUSHALL")
    # The middleware may have started its response before it fails.
    with suppress(http.client.HTTPException):
        post(port, "o1")
    check(proxy.has_dropped, "a connection to Redis breaks during the first request")
    time.sleep(10)
    check(post(port, "o1") == 409, "a retry is refused as already pending")
    check(api.output.count('"charged"') == charges, f"the endpoint has run {charges} times")
    check(redis.query("TTL", "idempotency-key-keys") == "-1", "the reservation never expires")
    check(post(port, "o2") == 200, "a request with another key succeeds")


with ExitStack() as stack:
    redis = Redis(stack)
    confirm(stack, redis, Proxy(redis.port, request=b"SADD"), charges=0)
    confirm(stack, redis, Proxy(redis.port, request=b"\r\nSET\r\n", delivers=False), charges=1)
