"""The pay button. Bug: a second click passes the check while the first is still paying."""

from framework import FIXED, call, serve, transaction


def pay(body, invoice):
    with transaction(autocommit=True) as db:
        db.execute("SELECT cents, paid FROM invoices WHERE id = %s", [invoice])
        cents, paid = db.fetchone()
        if not paid:
            key = {"Idempotency-Key": f"invoice-{invoice}"} if FIXED else {}
            call(
                "POST",
                "http://api.payments.example/v1/charges",
                {"invoice": invoice, "amount": cents},
                key,
            )
            db.execute("UPDATE invoices SET paid = true WHERE id = %s", [invoice])
            print(f"Paid invoice {invoice}")
    return 200, {"paid": True}


serve({r"POST /invoices/(\d+)/pay": pay})
