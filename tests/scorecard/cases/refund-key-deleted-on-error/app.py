"""Refunds. Bug: a provider's error deletes the row whose id is the idempotency key."""

import uuid

from kit import FIXED, Json, Response, call, every, serve
from postgres_store import query


def send(refund: str, payment: str, amount: int) -> bool:
    status, reply = call(
        "POST",
        "http://api.payments.example/v1/refunds",
        {"payment": payment, "amount": amount},
        key=refund,
    )
    if status not in (200, 201):
        return False
    query(
        "UPDATE refunds SET status = 'succeeded', provider_id = %s WHERE id = %s",
        reply["id"],
        refund,
    )
    return True


def handle(path: str, body: Json) -> Response:
    payment = path.split("/")[2]
    if not body:
        rows = query(
            "SELECT amount FROM refunds WHERE payment = %s AND status = 'succeeded'", payment
        )
        return 200, {"refunded": sum(amount for (amount,) in rows)}
    [(refund, amount, status)] = query(
        "INSERT INTO refunds (id, payment, item, amount) VALUES (%s, %s, %s, %s)"
        " ON CONFLICT (payment, item) DO UPDATE SET tried_at = now() RETURNING id, amount, status",
        str(uuid.uuid4()),
        payment,
        body["item"],
        body["amount"],
    )
    if status == "succeeded" or send(refund, payment, amount):
        return 200, {"status": "succeeded"}
    if not FIXED:
        query("DELETE FROM refunds WHERE id = %s AND status = 'pending'", refund)
    return 502, {"error": "the provider failed"}


def resume() -> None:
    for row in query(
        "SELECT id, payment, amount FROM refunds"
        " WHERE status = 'pending' AND tried_at < now() - interval '15 seconds'"
    ):
        send(*row)


every(5, resume)
serve(handle)
