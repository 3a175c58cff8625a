"""Workers charge each order, unless the provider already has its charge. MODE has the words that choose the fixes."""

import json
import os
import sys
import time

import light_http

MODE = os.environ["MODE"].split()
CLAIM = "UPDATE orders SET until = ? WHERE NOT paid AND until < ? RETURNING id"


def call(host, method, path, headers=None, **fields):
    return json.loads(light_http.request(host, method, path, json.dumps(fields) if fields else "", headers).body)


def queue():
    import sqlite3  # It is slow, and only this role needs it.

    db = sqlite3.connect("/queue.db", isolation_level=None)
    db.execute("CREATE TABLE IF NOT EXISTS orders (id INTEGER PRIMARY KEY, paid DEFAULT 0, until DEFAULT 0)")

    def answer(request):
        rows = []
        if request.path == "/orders":
            db.execute("INSERT OR IGNORE INTO orders (id) VALUES (7)")
        elif request.path == "/claim":
            rows = db.execute(CLAIM, [time.time() + float(os.environ["LEASE_S"]), time.time()]).fetchall()
        elif request.path == "/finish":
            db.execute("UPDATE orders SET paid = 1 WHERE id = ?", [json.loads(request.body)["order"]])
        else:
            rows = db.execute("SELECT id FROM orders WHERE paid").fetchall()
        request.respond(200, json.dumps([{"order": order} for (order,) in rows]).encode())

    light_http.Server(answer).serve_forever()


def charge(order):
    if not call("pay", "GET", f"/v1/charges?order={order}")["data"]:
        key = {"Idempotency-Key": f"order-{order}"} if "keyed" in MODE else {}
        call("pay", "POST", "/v1/charges", {"Content-Type": "application/json", **key}, order=order, amount=1200)
        print(f"event=charged order={order}", flush=True)
    call("web", "POST", "/finish", order=order)


def work():
    while True:
        try:
            for claim in call("web", "POST", "/claim"):
                charge(claim["order"])
        except OSError as error:
            print(error, flush=True)
        time.sleep(10)


def test():
    call("web", "POST", "/orders")
    if "lingers" in MODE:
        time.sleep(600)


def audit():
    assert len(call("pay", "GET", "/v1/charges")["data"]) == 1, "the number of charges is wrong"


globals()[sys.argv[1]]()
