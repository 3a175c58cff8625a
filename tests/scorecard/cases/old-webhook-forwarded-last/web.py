"""Copies a seller's verification status to a marketplace. Bug: an older notification that arrives last wins."""

import sqlite3
import threading

from framework import FIXED, call, log, serve, tls

tls()
lock = threading.Lock()
if FIXED:
    db = sqlite3.connect("/data/connector.db", check_same_thread=False, isolation_level=None)
    db.execute(
        "CREATE TABLE IF NOT EXISTS sellers (id text PRIMARY KEY, notified_on text, updated_at text DEFAULT CURRENT_TIMESTAMP)"
    )


def forward(seller):
    call(
        "PUT",
        f"https://api.market.example/v1/shops/{seller['id']}",
        {"kyc": seller["verification"]},
    )
    log.info("event=forwarded is_verified=%d", seller["verification"] == "verified")
    return 200, {}


def notify(event):
    seller = event["object"]
    if not FIXED:
        return forward(seller)
    with lock:
        if db.execute(
            "SELECT 1 FROM sellers WHERE id = ? AND notified_on > ?",
            [seller["id"], event["created_on"]],
        ).fetchone():
            log.info("Notification %s is obsolete", event["id"])
            return 200, {}
        db.execute(
            "INSERT OR REPLACE INTO sellers (id, notified_on) VALUES (?, ?)",
            [seller["id"], event["created_on"]],
        )
        return forward(seller)


serve({"POST /webhooks/payouts": notify})
