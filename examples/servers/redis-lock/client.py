"""Charges an order in PostgreSQL under a Redis lock. With `check`, counts the charges instead."""

import json
import socket
import sys
import time
import uuid
from contextlib import closing

import psycopg2
from antithesis.assertions import sometimes  # type: ignore[import-untyped]
from redis import Redis, RedisError, Sentinel

URL = "postgres://postgres@db/postgres?connect_timeout=3&keepalives_idle=5&keepalives_interval=2"
ORDER = 1
TOKEN = str(uuid.uuid4())
CHARGE = "INSERT INTO charges VALUES (%(token)s, %(order)s) ON CONFLICT DO NOTHING"
CHARGES = "SELECT FROM charges WHERE order_id = %(order)s"

sentinel = Sentinel([("standby", 26379)], socket_timeout=1)  # type: ignore[no-untyped-call]


def rows(statement: str) -> int:
    with closing(psycopg2.connect(URL)) as connection:
        connection.autocommit = True
        db = connection.cursor()
        db.execute(statement, {"token": TOKEN, "order": ORDER})
        return db.rowcount


def lock() -> bool:
    """The lock neither expires nor is released, so only Redis can lose it."""
    host, port = sentinel.discover_master("main")  # type: ignore[no-untyped-call]
    with Redis(host, port, socket_timeout=2, decode_responses=True) as primary:
        holder = primary.set(f"lock:{ORDER}", TOKEN, nx=True, get=True)
    is_promoted = host not in ("primary", socket.gethostbyname("primary"))
    sometimes(is_promoted, "the promoted replica answers", {})
    return holder in (None, TOKEN)


def work() -> None:
    while True:
        try:
            is_locked = lock()
            if rows(CHARGES):
                return
            if is_locked:
                print(json.dumps({"event": "locked", "order": ORDER}))
                time.sleep(5)  # prepares the charge
                if rows(CHARGE):
                    print(json.dumps({"event": "charged", "order": ORDER}))
                return
        except (OSError, RedisError, psycopg2.Error) as error:
            print(f"retrying: {error}")
        time.sleep(2)


if sys.argv[1:] == ["check"]:
    charges = rows(CHARGES)
    assert charges == 1, f"the order has {charges} charges"
else:
    work()
