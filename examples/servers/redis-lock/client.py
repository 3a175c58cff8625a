"""Charges orders in PostgreSQL under Redis locks. With `check`, counts the charges instead."""

import json
import socket
import sys
import time
from contextlib import closing

import psycopg2
from antithesis.assertions import sometimes  # type: ignore[import-untyped]
from redis import Redis, RedisError, Sentinel

URL = "postgres://postgres@db/postgres?connect_timeout=3&keepalives_idle=5&keepalives_interval=2"
ORDERS = [1, 2]
WORKER = socket.gethostname()
CHARGE = "INSERT INTO charges VALUES (%(worker)s, %(order)s) ON CONFLICT DO NOTHING"
CHARGES = "SELECT FROM charges WHERE order_id = %(order)s"

sentinel = Sentinel([("standby", 26379)], socket_timeout=1)  # type: ignore[no-untyped-call]


def rows(statement: str, order: int) -> int:
    with closing(psycopg2.connect(URL)) as connection:
        connection.autocommit = True
        db = connection.cursor()
        db.execute(statement, {"worker": WORKER, "order": order})
        return db.rowcount


def lock(order: int) -> bool:
    """The lock neither expires nor is released, so only Redis can lose it."""
    host, port = sentinel.discover_master("main")  # type: ignore[no-untyped-call]
    with Redis(host, port, socket_timeout=10, decode_responses=True) as primary:
        holder = primary.set(f"lock:{order}", WORKER, nx=True, get=True)
    is_promoted = host not in ("primary", socket.gethostbyname("primary"))
    sometimes(is_promoted, "the promoted replica answers", {})
    return holder in (None, WORKER)


def process(order: int) -> None:
    while True:
        try:
            is_locked = lock(order)
            if rows(CHARGES, order):
                return
            if is_locked:
                time.sleep(2)  # prepares the charge
                if rows(CHARGE, order):
                    print(json.dumps({"event": "charged", "order": order}))
                return
        except (OSError, RedisError, psycopg2.Error) as error:
            print(f"retrying: {error}")
        time.sleep(1.5)


for order in ORDERS:
    if sys.argv[1:] == ["check"]:
        charges = rows(CHARGES, order)
        assert charges == 1, f"order {order} has {charges} charges"
    else:
        process(order)
