"""BUGGY: a restart sends an open payout to review, but marks a donation as failed although it was charged."""

import sys

from kit import FIXED, every, must, serve, test
from sqlite_store import migrate, query


def handle(path: str, body: dict) -> tuple[int, dict]:
    if path == "/payouts":
        query("INSERT OR IGNORE INTO payouts VALUES (?, 'new')", body["payout"])
        return 202, {}
    donation = body["donation"]
    query("INSERT OR IGNORE INTO donations VALUES (?, 'new')", donation)
    must("POST", "pay.example/charges", body, key=f"donation-{donation}")
    query("UPDATE donations SET state = 'paid' WHERE id = ?", donation)
    return 200, {}


if sys.argv[1] == "serve":
    migrate()
    query("UPDATE payouts SET state = 'review' WHERE state = 'new'")
    query("UPDATE donations SET state = ? WHERE state = 'new'", "review" if FIXED else "failed")
    every(10, lambda: query("UPDATE payouts SET state = 'approved' WHERE state = 'new'"))
    serve(handle)
else:
    test("POST", "web/payouts", {"payout": 701}, expect=202)
    test("POST", "web/donations", {"donation": 902, "amount": 500})
