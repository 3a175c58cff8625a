"""Sends each issued invoice. A second copy is acceptable, but a missing one is not."""

import os
from datetime import timedelta

import requests
from huey import RedisHuey, crontab
from sqlalchemy import func, select, update

from .models import Activity, Invoice
from .stores import Session, redis

huey = RedisHuey("billing", connection_pool=redis.connection_pool, read_timeout=5, results=False)

# The bug: a claim never expires, so an invoice stays `sending` if its worker cannot release it.
IS_DUE = Invoice.status == "issued"
if os.environ.get("FIXED"):
    # A claim from the future means that the database's clock was set back.
    IS_HELD = Invoice.claimed_at.between(func.now() - timedelta(seconds=30), func.now())
    IS_DUE |= (Invoice.status == "sending") & ~IS_HELD


def email(invoice_id: int) -> Invoice:
    with Session() as db:
        invoice = db.get_one(Invoice, invoice_id)
        message = {
            "to": invoice.customer.email,
            "subject": f"Invoice {invoice.number}",
            "text": f"Please pay ${invoice.total_cents / 100:.2f}.",
            "metadata": {"invoice": invoice.id},
        }
    requests.post(f"{os.environ['MAIL_URL']}/v1/messages", json=message, timeout=10).raise_for_status()
    return invoice


@huey.task(retries=3, retry_delay=5)
def send_invoice(invoice_id: int) -> None:
    row = update(Invoice).where(Invoice.id == invoice_id)
    with Session.begin() as db:
        if not db.execute(row.where(IS_DUE).values(status="sending", claimed_at=func.now())).rowcount:
            return
    try:
        invoice = email(invoice_id)
    except BaseException:
        with Session.begin() as db:
            db.execute(row.where(Invoice.status == "sending").values(status="issued"))
        raise
    with Session.begin() as db:
        db.execute(row.values(status="sent"))
        db.add(Activity(account_id=invoice.account_id, text=f"Sent invoice {invoice.number}"))


@huey.periodic_task(crontab())
def requeue_unsent() -> None:
    """Huey has no acknowledgements, so the table decides what is left to do."""
    with Session() as db:
        unsent = db.scalars(select(Invoice.id).where(IS_DUE)).all()
    for invoice_id in unsent:
        send_invoice(invoice_id)
