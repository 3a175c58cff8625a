"""BUGGY: the order is locked against a double click, but after a crash or a lost response, paying again charges again."""

import sys

from kit import must, serve, test
from sqlite_store import migrate, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    with transaction() as sql:
        if sql("SELECT state FROM orders WHERE id = 7") == [("unpaid",)]:
            must(
                "POST",
                "api.stripe.com/v1/payment_intents",
                "amount=500&currency=usd&payment_method=pm_card_visa&confirm=true",
            )
            sql("UPDATE orders SET state = 'paid' WHERE id = 7")
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    must("POST", "web/orders/7/pay", {})
    assert len(must("GET", "api.stripe.com/v1/charges")["data"]) == 1
else:
    test("POST", "web/orders/7/pay", {})
