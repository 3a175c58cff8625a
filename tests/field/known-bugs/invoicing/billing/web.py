"""The API for accounts, customers and invoices."""

import json
import logging
import secrets
from typing import TypeVar

from flask import Flask, abort, g, request
from flask.typing import ResponseReturnValue
from sqlalchemy import orm, select

from .models import Account, Activity, Customer, Invoice, Line
from .stores import Session, redis
from .tasks import send_invoice

REQUESTS_PER_MINUTE = 600

Owned = TypeVar("Owned", Customer, Invoice)

logging.basicConfig(level=logging.INFO, format="%(message)s")
app = Flask(__name__)


@app.before_request
def authenticate() -> None:
    if request.endpoint in ("health", "sign_up"):
        return
    g.account_id = int(redis.get(f"session:{request.headers.get('X-Session')}") or abort(401))
    key = f"rate:{g.account_id}"
    count, _ = redis.pipeline().incr(key).expire(key, 60, nx=True).execute()
    if count > REQUESTS_PER_MINUTE:
        abort(429)


def find(db: orm.Session, model: type[Owned], row_id: int, lock: bool = False) -> Owned:
    query = select(model).filter_by(id=row_id, account_id=g.account_id)
    return db.scalar(query.with_for_update() if lock else query) or abort(404)


def lock_draft(db: orm.Session, invoice_id: int) -> Invoice:
    invoice = find(db, Invoice, invoice_id, lock=True)
    return invoice if invoice.status == "draft" else abort(409)


@app.get("/health")
def health() -> ResponseReturnValue:
    return {}


@app.post("/accounts")
def sign_up() -> ResponseReturnValue:
    with Session.begin() as db:
        db.add(account := Account(name=request.json["name"]))
    token = secrets.token_hex(16)
    redis.set(f"session:{token}", account.id, ex=86_400)
    return {"token": token}, 201


@app.post("/customers")
def add_customer() -> ResponseReturnValue:
    with Session.begin() as db:
        db.add(customer := Customer(account_id=g.account_id, email=request.json["email"]))
    return {"id": customer.id}, 201


@app.get("/customers")
def list_customers() -> ResponseReturnValue:
    with Session() as db:
        return list(db.scalars(select(Customer.email).filter_by(account_id=g.account_id)))


@app.put("/customers/<int:customer_id>")
def edit_customer(customer_id: int) -> ResponseReturnValue:
    with Session.begin() as db:
        find(db, Customer, customer_id).email = request.json["email"]
    return {}


@app.post("/invoices")
def add_draft() -> ResponseReturnValue:
    lines = [Line(description=text, price_cents=price) for text, price in request.json["lines"].items()]
    with Session.begin() as db:
        customer = find(db, Customer, request.json["customer"])
        db.add(invoice := Invoice(account_id=g.account_id, customer=customer, lines=lines))
    return {"id": invoice.id}, 201


@app.get("/invoices/<int:invoice_id>")
def show_invoice(invoice_id: int) -> ResponseReturnValue:
    with Session() as db:
        invoice = find(db, Invoice, invoice_id)
        return {"status": invoice.status, "total_cents": invoice.total_cents}


@app.delete("/invoices/<int:invoice_id>")
def discard_draft(invoice_id: int) -> ResponseReturnValue:
    with Session.begin() as db:
        db.delete(lock_draft(db, invoice_id))
    return {}


@app.post("/invoices/<int:invoice_id>/issue")
def issue(invoice_id: int) -> ResponseReturnValue:
    with Session.begin() as db:
        invoice = lock_draft(db, invoice_id)
        account = db.get_one(Account, g.account_id, with_for_update=True)
        account.last_number += 1
        invoice.number, invoice.status = account.last_number, "issued"
        db.add(Activity(account_id=account.id, text=f"Issued invoice {invoice.number}"))
    app.logger.info(json.dumps({"event": "issued", "invoice": invoice.id}))
    send_invoice(invoice.id)
    return {"number": invoice.number}, 202


@app.get("/activities")
def list_activities() -> ResponseReturnValue:
    with Session() as db:
        return list(db.scalars(select(Activity.text).filter_by(account_id=g.account_id).order_by(Activity.id)))
