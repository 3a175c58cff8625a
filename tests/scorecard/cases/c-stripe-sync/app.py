"""CORRECT: each webhook fetches the subscription under a lock, stores its state, and notes a change that it sees."""

import sys
import time

from kit import must, serve, test
from sqlite_store import migrate, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/subscribe":
        form = "customer=cus_ann&items[0][price]=price_pro"
        return 200, {
            "id": must("POST", "api.stripe.com/v1/subscriptions", form, key="ann-pro")["id"]
        }
    if path == "/cancel":
        must("DELETE", f"api.stripe.com/v1/subscriptions/{body['subscription']}")
        return 200, {}
    with transaction() as sql:
        now = must("GET", f"api.stripe.com/v1/subscriptions/{body['data']['object']['id']}")
        if sql("SELECT status FROM subscriptions WHERE id = ?", now["id"]) != [(now["status"],)]:
            sql("INSERT OR REPLACE INTO subscriptions VALUES (?, ?)", now["id"], now["status"])
            sql("INSERT INTO status_changes (status) VALUES (?)", now["status"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
else:
    subscription = test("POST", "web/subscribe", {})["id"]
    time.sleep(5)
    test("POST", "web/cancel", {"subscription": subscription})
