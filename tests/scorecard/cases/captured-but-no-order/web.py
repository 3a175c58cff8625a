"""Bug: the money is taken first, so any later failure leaves a payment without an order."""

from framework import FIXED, call, serve, transaction

API = "http://api.payments.example/v2"


def record(cart, cents):
    with transaction(autocommit=True) as db:
        db.execute("INSERT INTO orders VALUES (%s, %s) ON CONFLICT DO NOTHING", [cart, cents])
    print(f"Recorded order {cart}")


def checkout(body):
    cart, payment = body["cart"], {"cart": body["cart"], "amount": body["cents"]}
    if FIXED:
        call(
            "POST", f"{API}/authorizations", payment, {"Idempotency-Key": f"hold-{cart}"}
        )  # lapses unless captured
        record(cart, body["cents"])
    call("POST", f"{API}/captures", payment, {"Idempotency-Key": f"take-{cart}"})
    if not FIXED:
        record(cart, body["cents"])
    return 201, {}


serve({"POST /checkout": checkout})
