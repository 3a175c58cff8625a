"""CORRECT: one idempotent function fulfils a Checkout session, for both the webhook and the success page."""

import json
import sys
import time

from kit import must, serve, test
from sqlite_store import migrate, query, transaction


def fulfil(session):
    if must("GET", f"api.stripe.com/v1/checkout/sessions/{session}")["payment_status"] == "paid":
        with transaction() as sql:
            sql("INSERT OR IGNORE INTO fulfilments VALUES (?, 'mug')", session)
            sql("UPDATE orders SET state = 'paid' WHERE id = 7")


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/checkout":
        form = "mode=payment&success_url=http://web/thanks&line_items[0][price]=price_mug&line_items[0][quantity]=1"
        session = must("POST", "api.stripe.com/v1/checkout/sessions", form, key="order-7")
        return 200, {"id": session["id"], "url": session["url"]}
    if path == "/hooks":
        fulfil(body["data"]["object"]["id"])
        query(
            "INSERT OR IGNORE INTO stripe_events VALUES (?, ?, ?)",
            body["id"],
            body["type"],
            json.dumps(body),
        )
    else:
        fulfil(path.partition("=")[2])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
else:
    session = test("POST", "web/checkout", {})["id"]
    time.sleep(5)
    test("GET", f"web/thanks?session={session}")
