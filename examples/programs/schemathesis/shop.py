"""Places and pays orders. Without a key, a retried charge lands twice."""

import os
import sqlite3
from contextlib import closing

import httpx
from fastapi import FastAPI, HTTPException
from pydantic import BaseModel, Field

CHARGES = "http://payments/charges"

app = FastAPI()


class Order(BaseModel):
    number: int = Field(ge=1, le=1000, examples=[7])
    cents: int = Field(ge=1, le=100_000, examples=[1200])


def store(order: Order) -> None:
    with closing(sqlite3.connect("shop.db")) as db, db:
        db.execute("CREATE TABLE IF NOT EXISTS orders (number PRIMARY KEY, cents)")
        db.execute(
            "INSERT OR IGNORE INTO orders VALUES (?, ?)", [order.number, order.cents]
        )


@app.post("/orders")
def place(order: Order) -> Order:
    store(order)
    key = {"Idempotency-Key": f"order-{order.number}"} if "FIXED" in os.environ else {}
    for _attempt in range(3):
        try:
            httpx.post(CHARGES, json=order.model_dump(), headers=key).raise_for_status()
        except httpx.HTTPError:
            continue
        return order
    raise HTTPException(502)
