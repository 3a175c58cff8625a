"""CORRECT: a durable saga. If the carrier definitely refuses the only attempt, it refunds and releases the stock."""

import sys

from kit import call, every, must, ok, serve, test
from sqlite_store import migrate, query, transaction


def handle(path: str, body: dict) -> tuple[int, dict]:
    with transaction() as sql:
        if sql(
            "INSERT OR IGNORE INTO orders VALUES (?, 'reserved', NULL, 0) RETURNING id",
            body["order"],
        ):
            sql("UPDATE stock SET units = units - 2")
    return 202, {}


def work() -> None:
    for order, state, charge, may_have_shipped in query("SELECT * FROM orders"):
        if state == "reserved":
            charge = must(
                "POST",
                "pay.example/charges",
                {"order": order, "amount": 500},
                key=f"charge-{order}",
            )["id"]
            query("UPDATE orders SET state = 'charged', charge = ? WHERE id = ?", charge, order)
        elif state == "charged":
            query("UPDATE orders SET may_have_shipped = 1 WHERE id = ?", order)
            status = call("POST", "ship.example/shipments", {"order": order}, key=f"ship-{order}")[
                0
            ]
            if ok(status):
                query("UPDATE orders SET state = 'shipped' WHERE id = ?", order)
            elif status in (429, 503) and not may_have_shipped:
                query("UPDATE orders SET state = 'refunding' WHERE id = ?", order)
        elif state == "refunding":
            must("POST", "pay.example/refunds", {"charge": charge}, key=f"refund-{order}")
            with transaction() as sql:
                sql("UPDATE orders SET state = 'cancelled' WHERE id = ?", order)
                sql("UPDATE stock SET units = units + 2")


if sys.argv[1] == "serve":
    migrate()
    every(10, work)
    serve(handle)
else:
    test("POST", "web/orders", {"order": 701}, expect=202)
