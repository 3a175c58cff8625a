"""Charges unpaid orders. After an error it exits, and its supervisor restarts it."""

import os
import time

import psycopg
import requests

CLAIM = """
    UPDATE orders SET claimed_until = now() + interval '30 seconds'
    WHERE id = (
        SELECT id FROM orders WHERE NOT paid AND claimed_until < now()
        ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED
    )
    RETURNING id, cents
"""

# Without these settings, a query on a dead connection can wait for hours.
db = psycopg.connect(
    os.environ["DATABASE_URL"],
    autocommit=True,
    connect_timeout=10,
    keepalives_idle=10,
    keepalives_interval=5,
    tcp_user_timeout=20_000,
)


def charge(order: int, cents: int) -> None:
    response = requests.post(
        "https://api.payments.example/v1/charges",
        json={"order": order, "amount": cents},
        timeout=10,
    )
    response.raise_for_status()
    db.execute("UPDATE orders SET paid = true WHERE id = %s", [order])


while True:
    if claimed := db.execute(CLAIM).fetchone():
        charge(*claimed)
    else:
        time.sleep(2)
