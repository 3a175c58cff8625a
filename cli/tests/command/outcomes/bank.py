"""A bank on SQLite. The first argument is its role, the second its workload, and a third turns the fix on."""

import contextlib
import json
import sqlite3
import sys
import threading
import time

from light_http import Server, request

ROLE, WORKLOAD, IS_FIXED = sys.argv[1], sys.argv[2], sys.argv[3:] == ["fixed"]
SCHEMA = """
PRAGMA synchronous = EXTRA;
CREATE TABLE IF NOT EXISTS intents (key TEXT PRIMARY KEY, state TEXT, started_at INTEGER, body TEXT);
CREATE TABLE IF NOT EXISTS refunds (name TEXT PRIMARY KEY, state TEXT, created_at INTEGER);
CREATE TABLE IF NOT EXISTS purchases (id INTEGER PRIMARY KEY, state TEXT);
CREATE TABLE IF NOT EXISTS accounts AS SELECT 'ann' AS name, 1000 AS cents;
"""


def connect():
    return sqlite3.connect("/data/bank.db", isolation_level=None, check_same_thread=False)


def call(method, path, body="", headers=None):
    with contextlib.suppress(OSError):
        return request("outside", method, path, body, headers, timeout=5).status < 300
    return False


def checkout(db, _):
    """Without the fix, the key of a failed attempt stays reserved. That of a transfer expires, which then counts twice."""
    expired = 0
    if IS_FIXED or WORKLOAD == "transfer":
        old = [time.time() - 3600]
        expired = db.execute("DELETE FROM intents WHERE state = 'processing' AND started_at < ?", old).rowcount
    if not db.execute("INSERT OR IGNORE INTO intents VALUES ('k', 'processing', ?, NULL)", [int(time.time())]).rowcount:
        return 200 if db.execute("SELECT 1 FROM intents WHERE state = 'done'").fetchone() else 409
    if not call("GET", "/limits"):
        if WORKLOAD == "abort":
            db.execute("UPDATE intents SET state = 'aborted'")
        return 500
    db.execute("UPDATE accounts SET cents = cents + ?", [1000 if expired and not IS_FIXED else 500])
    db.execute("UPDATE intents SET state = 'done'")
    return 200


def refund(db, _):
    is_new = db.execute("INSERT OR IGNORE INTO refunds VALUES ('mug', 'pending', ?)", [int(time.time())]).rowcount
    if is_new and call("POST", "/refunds", json.dumps({"order": "mug", "amount": 400})):
        db.execute("UPDATE refunds SET state = 'completed'")
    return 202


def give_up_refunds():
    db = connect()
    while True:
        time.sleep(3600)
        state = "review" if IS_FIXED else "failed"
        db.execute("UPDATE refunds SET state = ? WHERE state = 'pending' AND created_at < ?", [state, time.time() - 7200])


def deposit(db, _):
    if db.execute("INSERT OR IGNORE INTO intents VALUES ('k', 'done', NULL, NULL)").rowcount or not IS_FIXED:
        db.execute("UPDATE accounts SET cents = cents + 500")
    return 200


def order(db, incoming):
    """Without the fix, a used key gets the first result whatever the payload."""
    body = str(incoming.body)
    db.execute("INSERT OR IGNORE INTO intents VALUES ('k', 'done', NULL, ?)", [body])
    return 422 if IS_FIXED and not db.execute("SELECT 1 FROM intents WHERE body = ?", [body]).fetchone() else 200


def charge(db, number):
    headers = {"Idempotency-Key": f"purchase-{number}", "Content-Type": "application/json"}
    if call("POST", "/charges", json.dumps({"order": number, "amount": 1200}), headers):
        db.execute("UPDATE purchases SET state = 'paid' WHERE id = ?", [number])


def purchase(db, _):
    """Without the fix, nothing finishes a purchase whose server has died."""
    charge(db, db.execute("INSERT INTO purchases (state) VALUES ('pending')").lastrowid)
    return 201


def finish_purchases():
    db = connect()
    while True:
        time.sleep(3600)
        for (number,) in db.execute("SELECT id FROM purchases WHERE state = 'pending'").fetchall():
            charge(db, number)


def serve():
    db = connect()
    db.executescript(SCHEMA)
    if WORKLOAD == "refund":
        threading.Thread(target=give_up_refunds, daemon=True).start()
    if WORKLOAD == "purchase" and IS_FIXED:
        threading.Thread(target=finish_purchases, daemon=True).start()
    if WORKLOAD == "notice":
        call("POST", "/messages", json.dumps({"text": "the bank has started"}))
    # Without the fix, each start repeats the notice of the stored deposit.
    if WORKLOAD == "notice" and not IS_FIXED and db.execute("SELECT 1 FROM intents").fetchone():
        call("POST", "/messages", json.dumps({"text": "ann has paid"}))

    def notice(db, _):
        if db.execute("INSERT OR IGNORE INTO intents VALUES ('k', 'done', NULL, NULL)").rowcount:
            call("POST", "/messages", json.dumps({"text": "ann has paid"}))
        return 200

    handlers = {"refund": refund, "deposit": deposit, "order": order, "notice": notice, "purchase": purchase}
    handler = handlers.get(WORKLOAD, checkout)
    Server(lambda incoming: incoming.respond(200 if incoming.path == "/login" else handler(db, incoming))).serve_forever()


def send():
    headers = {"Idempotency-Key": "cart-5521", "Content-Type": "application/json"}
    if WORKLOAD == "purchase":
        del headers["Idempotency-Key"]
    return request("bank", "POST", f"/{WORKLOAD}", json.dumps({"item": "mug"}), headers=headers, timeout=20).status < 300


if ROLE == "serve":
    serve()
elif WORKLOAD == "deposit":
    try:
        send()
    except OSError:
        request("bank", "POST", "/login")
        send()
else:
    assert send()
