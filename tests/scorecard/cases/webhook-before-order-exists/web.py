"""Checkout and the provider's webhook. Bug: a webhook that finds no order yet is acknowledged, and so used up."""

from framework import FIXED, call, serve, transaction


def checkout(body):
    cart = body["cart"]
    payment = call(
        "POST",
        "http://api.payments.example/v1/payments",
        {"cart": cart, "amount": 1200},
        {"Idempotency-Key": cart},
    )
    with transaction(autocommit=True) as db:
        db.execute(
            "INSERT INTO orders VALUES (%s, %s) ON CONFLICT DO NOTHING", [cart, str(payment["id"])]
        )
    print(f"Created order {cart}")
    return 201, {"payment": payment["id"]}


def webhook(event):
    with transaction(autocommit=True) as db:
        db.execute("SELECT cart FROM orders WHERE payment = %s", [str(event["payment"])])
        order = db.fetchone()
        if order is None:
            print(f"No order for payment {event['payment']}")
            return (404 if FIXED else 200), {}
        call(
            "POST",
            "http://api.warehouse.example/v1/shipments",
            {"cart": order[0]},
            {"Idempotency-Key": order[0]},
        )
        db.execute("UPDATE orders SET state = 'paid' WHERE cart = %s", order)
    return 200, {}


serve({"POST /checkout": checkout, "POST /hooks/payments": webhook})
