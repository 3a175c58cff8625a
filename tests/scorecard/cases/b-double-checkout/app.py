"""BUGGY: every visit to an unpaid order opens a new session, so a buyer pays again while the webhook is late."""

import sys
import time

from kit import must, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/hooks":
        query("UPDATE orders SET state = 'paid' WHERE id = 7")
        return 200, {}
    if query("SELECT state FROM orders WHERE id = 7") == [("paid",)]:
        return 200, {}
    form = "mode=payment&client_reference_id=7&success_url=http://web/thanks&line_items[0][price]=price_mug&line_items[0][quantity]=1"
    return 200, {"url": must("POST", "api.stripe.com/v1/checkout/sessions", form)["url"]}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    charges = must("GET", "api.stripe.com/v1/charges")["data"]
    assert len(charges) <= 1, [(one["amount"], one["status"]) for one in charges]
else:
    test("POST", "web/orders/7/checkout", {})
    time.sleep(10)
    assert "url" not in test("POST", "web/orders/7/checkout", {})
