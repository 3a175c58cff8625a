"""Accepts orders. The caller chooses the id, so a repeated request adds nothing."""

import os

import psycopg
from flask import Flask, abort, request

app = Flask(__name__)


@app.put("/orders/<int:order>")
def create(order: int) -> tuple[str, int]:
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
        db.execute(
            "INSERT INTO orders (id, cents) VALUES (%s, %s) ON CONFLICT DO NOTHING",
            [order, request.get_json()["cents"]],
        )
    print(f"Accepted order {order}")
    return "", 202


@app.get("/orders/<int:order>")
def show(order: int) -> dict[str, bool]:
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
        row = db.execute("SELECT paid FROM orders WHERE id = %s", [order]).fetchone()
    return {"paid": row[0]} if row else abort(404)
