"""A bank that credits a deposit each time it arrives. MODE has the words that choose its fix and its client's habits."""

import json
import os
import sys

import light_http

MODE = os.environ["MODE"].split()
KEY = "8f0c2d5e-41b7-4c6a-9d3e-5a7b1c9e2f40"

# Each place has the query, the headers and the body of a request with a key.
PLACES = {
    "header": ("", {"Idempotency-Key": KEY}, ""),
    "query": (f"?idempotency_key={KEY}", {}, ""),
    "form": ("", {"Content-Type": "application/x-www-form-urlencoded"}, f"idempotency_key={KEY}"),
    "nested": ("", {}, json.dumps({"variables": {"idempotencyKey": KEY}})),
    "dedup": ("", {}, json.dumps({"deduplication_id": KEY})),
    "client-token": ("", {}, json.dumps({"ClientToken": KEY})),
    "fixed-token": ("?dedupe=0", {}, json.dumps({"clientToken": "pub-web-app"})),
    "nowhere": ("", {}, json.dumps({"note": KEY})),
}


def serve():
    import sqlite3  # It is slow, and only this role needs it.

    db = sqlite3.connect("/bank.db", isolation_level=None)
    db.executescript(
        """CREATE TABLE IF NOT EXISTS deposits (id INTEGER PRIMARY KEY, cents);
        CREATE TABLE IF NOT EXISTS sessions (name PRIMARY KEY)"""
    )

    def answer(request):
        if request.path == "/login":
            db.execute("REPLACE INTO sessions VALUES ('ann')")
            return request.respond(200, json.dumps({"token": KEY}).encode())
        if "once" not in MODE or not db.execute("SELECT 1 FROM deposits").fetchone():
            db.execute("INSERT INTO deposits (cents) VALUES (25)")
        return request.respond(200, b"{}")

    light_http.Server(answer).serve_forever()


def deposit():
    if "logs-in" in MODE:
        light_http.request("bank", "POST", "/login")
    query, headers, body = PLACES[MODE[0]]
    while True:
        try:
            return light_http.request("bank", "POST", "/deposits" + query, body, headers)
        except OSError:
            if "reconnects" not in MODE:
                raise
            light_http.request("bank", "POST", "/login")


globals()[sys.argv[1]]()
