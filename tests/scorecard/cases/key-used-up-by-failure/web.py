"""Usage metering. Bug: the idempotency key stays claimed when the deduction fails, so every retry is refused as a duplicate."""

import time

from framework import FIXED, connect_redis, log, serve

r = connect_redis()


def grant(body, customer):
    r.hset(f"customer:{customer}", mapping={"balance": body["balance"], "updated_at": time.time()})
    return 200, body


def track(body):
    key, customer = f"idempotency:{body['idempotency_key']}", f"customer:{body['customer']}"
    if not r.set(key, 1, nx=True, ex=86400):
        return 409, {"error": "duplicate idempotency key"}
    try:
        balance, _ = (
            r.pipeline()
            .hincrby(customer, "balance", -body["value"])
            .hset(customer, "updated_at", time.time())
            .execute()
        )
    except Exception:
        if FIXED:
            r.delete(key)
        raise
    log.info("Deducted %s from %s", body["value"], customer)
    return 200, {"balance": balance}


def show(_, customer):
    return 200, {"balance": int(r.hget(f"customer:{customer}", "balance"))}


serve({"PUT /customers/(.+)": grant, "POST /track": track, "GET /customers/(.+)": show})
