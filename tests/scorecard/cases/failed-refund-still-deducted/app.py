"""BUGGY: a refund that the gateway has refused keeps its row, and the order's total deducts it.

After https://github.com/woocommerce/woocommerce/issues/13200
"""

import sys

from kit import FIXED, call, ok, serve, test
from postgres_store import query


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/total":
        rows = query("SELECT amount, state FROM refunds")
        refunded = sum(amount for amount, state in rows if state != "trash" or not FIXED)
        return 200, {"total": 5000 - refunded}
    [(refund,)] = query(
        "INSERT INTO refunds (amount, state) VALUES (%s, 'completed') RETURNING id", body["amount"]
    )
    if ok(call("POST", "gateway.example/refunds", body, key=f"refund-{refund}")[0]):
        return 201, {}
    query("UPDATE refunds SET state = 'trash' WHERE id = %s", refund)
    return 502, {}


if sys.argv[1] == "serve":
    serve(handle)
else:
    test("POST", "web/refunds", {"amount": 1200}, expect=201)
    assert test("GET", "web/total")["total"] == 3800
