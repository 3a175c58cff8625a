"""Charges an order. Without a key, a repeated request charges it again."""

import os

import httpx
import psycopg
from fastapi import FastAPI, HTTPException

CHARGES = "http://payments/charges"
DATABASE_URL = "postgres://postgres@db/postgres"

app = FastAPI()


@app.post("/orders/{number}/pay")
def pay(number: int) -> dict[str, int]:
    with psycopg.connect(DATABASE_URL, autocommit=True) as db:
        row = db.execute("SELECT cents FROM orders WHERE id = %s", [number]).fetchone()
    if row is None:
        raise HTTPException(404)
    headers = {"Idempotency-Key": f"order-{number}"} if "FIXED" in os.environ else {}
    charge = {"order": number, "cents": row[0]}
    httpx.post(CHARGES, json=charge, headers=headers).raise_for_status()
    return {"charged": row[0]}
