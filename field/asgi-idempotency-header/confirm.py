"""Loses the response to the command that reserves a key. The request can then never be executed."""

import http.client
import time
from contextlib import ExitStack, closing

from loopback import HOST, Process, Proxy, Redis, check, free_port


def post(port: int, order: str) -> int:
    with closing(http.client.HTTPConnection(HOST, port, timeout=10)) as connection:
        connection.request("POST", f"/orders/{order}", headers={"Idempotency-Key": order})
        return connection.getresponse().status


with ExitStack() as stack:
    redis, port = Redis(stack), free_port()
    proxy = Proxy(redis.port, request=b"SADD")
    command = ["python3", "-m", "uvicorn", "api:app", f"--host={HOST}", f"--port={port}"]
    api = Process(stack, *command, REDIS_URL=f"redis://{HOST}:{proxy.port}")
    check(api.prints("Uvicorn running"), "the server starts")
    check(post(port, "o1") == 500 and proxy.has_dropped, "the first request fails")
    for _ in range(3):
        time.sleep(5)
        check(post(port, "o1") == 409, "a retry is refused as already pending")
    check("charged" not in api.output, "the endpoint has not run")
    check(redis.query("TTL", "idempotency-key-keys") == "-1", "the reservation never expires")
    check(post(port, "o2") == 200, "a request with another key succeeds")
