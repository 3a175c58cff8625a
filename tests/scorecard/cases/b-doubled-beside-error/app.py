"""BUGGY: credits are added before a call that may fail, and the event is marked only afterwards. The row notes the error."""

import sys

from kit import call, must, ok, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"value": query("SELECT credits FROM users")[0][0]}
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        if sql("SELECT 1 FROM handled WHERE payment = ?", body["payment"]):
            return 200, {}
        sql("UPDATE users SET credits = credits + ?", body["amount"])
        if not ok(call("PUT", "crm.example/contacts/ann", {"paying": True})[0]):
            sql("UPDATE users SET sync_error = 'CRM unavailable'")
            return 503, {}
        sql("INSERT INTO handled VALUES (?)", body["payment"])
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    value = must("GET", "web/state")["value"]
    assert value <= 500, value
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": 500})
