"""BUGGY: a timeout is taken for a decline, so the second card is charged too, with a new key."""

import sys

from kit import FIXED, call, ok, retry, serve, test


def handle(path: str, body: dict) -> tuple[int, dict]:
    send = retry if FIXED else call
    for card in ("visa", "amex"):
        charge = {"order": 7, "amount": 500, "method": card}
        if ok(send("POST", "pay/charges", charge, key=f"order-7-{card}")[0]):
            return 200, {}
    return 402, {}


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("POST", "web/orders/7/pay", {})
