"""BUGGY: as b-credits-twice, but the credits are in a JSON column, beside a time."""

import datetime
import json
import sys

from kit import must, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/state":
        return 200, {"value": query("SELECT json_extract(wallet, '$.credits') FROM users")[0][0]}
    if path == "/buy":
        must("POST", "pay.example/payments", {"amount": body["amount"]}, key=body["cart"])
        return 200, {}
    with transaction() as sql:
        wallet = json.loads(sql("SELECT wallet FROM users")[0][0])
        wallet["credits"] += body["amount"]
        wallet["topped_up"] = datetime.datetime.now().isoformat()
        sql("UPDATE users SET wallet = ?", json.dumps(wallet))
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    serve(handle)
elif sys.argv[1] == "check":
    value = must("GET", "web/state")["value"]
    assert value <= 500, value
else:
    test("POST", "web/buy", {"cart": "cart-a", "amount": 500})
