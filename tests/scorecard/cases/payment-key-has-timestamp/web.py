"""A wallet. Bug: the idempotency key has the time of the attempt, so no retry matches it."""

import time

from kit import FIXED, Json, Response, call, ok, serve


def handle(_path: str, body: Json) -> Response:
    payment = {"to": body["to"], "amount": body["amount"]}
    for _ in range(2):
        key = body["intent"] if FIXED else f"{body['to']}-{time.time_ns() // 1_000_000}"
        status, sent = call("POST", "relayer/payments", payment, key=key, timeout=12)
        if ok(status):
            return 200, {"payment": sent["id"]}
        time.sleep(1)
    return 504, {}


serve(handle)
