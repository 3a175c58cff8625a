"""A shop that gives an order up if its shipment fails. With `MODE=silent`, the order still says `placed`."""

import json
import os
import sqlite3
import sys

from light_http import Server, request


def ship(order):
    try:
        return request("ship", "POST", "/shipments", json.dumps({"order": order})).status < 300
    except OSError:
        return False


def serve():
    database = sqlite3.connect("/tmp/shop.db", isolation_level=None)
    database.execute("CREATE TABLE IF NOT EXISTS orders (name TEXT PRIMARY KEY, state TEXT, access_token TEXT)")

    def handle(incoming):
        order = incoming.path.rsplit("/", 1)[1]
        if database.execute("INSERT OR IGNORE INTO orders VALUES (?, 'placed', NULL)", [order]).rowcount:
            if ship(order):
                database.execute("UPDATE orders SET state = 'shipped'")
            elif os.environ["MODE"] != "silent":
                database.execute("UPDATE orders SET state = 'failed', access_token = 'opensesame'")
        incoming.respond(204)

    Server(handle).serve_forever()


if sys.argv[1] == "serve":
    serve()
else:
    assert request("web", "PUT", "/orders/mug", timeout=30).status == 204
