"""Uses each supported flow through Stripe's Python SDK, and fails if the judge objects. Run it only in holdover."""

import http.client
import json
import time
from collections.abc import Callable
from typing import Any
from urllib.parse import urlsplit
from urllib.request import urlopen

import stripe

BACK = "http://shop.example/back"


class ReportingClient(stripe.RequestsClient):
    def request(self, method: str, url: str, *arguments: Any, **options: Any) -> Any:
        body, status, headers = super().request(method, url, *arguments, **options)
        report = {"method": method, "path": urlsplit(url).path, "status": status, "body": json.loads(body)}
        urlopen("http://judge:8000/responses", json.dumps(report).encode()).close()
        return body, status, headers


def visit(url: str) -> str | None:
    """Opens one of Stripe's pages, and returns the address to which it leads."""
    parts = urlsplit(url)
    connection = http.client.HTTPSConnection(parts.netloc)
    connection.request("GET", f"{parts.path}?{parts.query}")
    return connection.getresponse().getheader("Location")


def refused(code: str | None, attempt: Callable[[], object]) -> Any:
    try:
        attempt()
    except stripe.StripeError as error:
        assert error.code == code, error
        return error
    raise AssertionError(f"expected {code}")


def customer(card: str = "pm_card_visa") -> str:
    return stripe.Customer.create(payment_method=card, invoice_settings={"default_payment_method": card}).id


def pay(card: str = "pm_card_visa", **more: Any) -> Any:
    return stripe.PaymentIntent.create(amount=500, currency="usd", payment_method=card, confirm=True, **more)


def customers() -> None:
    ann = stripe.Customer.create(email="ann@example.com", address={"postal_code": "94107"}, metadata={"user": "7"})
    assert ann.address.postal_code == "94107" and ann.address.city is None
    method = stripe.PaymentMethod.attach("pm_card_mastercard", customer=ann.id)
    stripe.Customer.modify(ann.id, invoice_settings={"default_payment_method": method.id})
    stripe.PaymentMethod.modify(method.id, billing_details={"name": "Ann"})
    assert stripe.Customer.list_payment_methods(ann.id).data[0].card.last4 == "4444"
    assert stripe.PaymentMethod.detach(method.id).customer is None
    refused("card_declined", lambda: stripe.PaymentMethod.attach("pm_card_chargeDeclined", customer=ann.id))
    assert not stripe.Customer.search(query="metadata['user']:'7'").data
    time.sleep(60)
    assert stripe.Customer.search(query="metadata['user']:'7'").data[0].id == ann.id
    assert visit(stripe.billing_portal.Session.create(customer=ann.id, return_url=BACK).url) == BACK
    stripe.billing_portal.Configuration.create(features={"invoice_history": {"enabled": True}})
    assert stripe.Customer.delete(ann.id).deleted and stripe.Customer.retrieve(ann.id).deleted
    setup = stripe.SetupIntent.create(customer=customer())
    refused("card_declined", lambda: stripe.SetupIntent.confirm(setup.id, payment_method="pm_card_chargeDeclined"))
    waiting = stripe.SetupIntent.confirm(setup.id, payment_method="pm_card_authenticationRequired", return_url=BACK)
    visit(waiting.next_action.redirect_to_url.url)
    assert stripe.SetupIntent.retrieve(setup.id).status == "succeeded"
    assert stripe.SetupIntent.cancel(stripe.SetupIntent.create().id).status == "canceled"


def payments() -> None:
    intent = stripe.PaymentIntent.create(amount=500, currency="usd", automatic_payment_methods={"enabled": True})
    stripe.PaymentIntent.modify(intent.id, amount=600)
    paid = stripe.PaymentIntent.confirm(intent.id, payment_method="pm_card_visa", expand=["latest_charge.balance_transaction"])
    assert paid.latest_charge.balance_transaction is None
    time.sleep(5)
    assert stripe.Charge.retrieve(paid.latest_charge.id, expand=["balance_transaction"]).balance_transaction.net == 600
    refused("payment_intent_unexpected_state", lambda: stripe.PaymentIntent.cancel(intent.id))
    stripe.Refund.create(payment_intent=intent.id, amount=100, reason="duplicate")
    refused("amount_too_large", lambda: stripe.Refund.create(payment_intent=intent.id, amount=600))
    assert stripe.Refund.create(charge=paid.latest_charge.id).amount == 500
    refused("charge_already_refunded", lambda: stripe.Refund.create(payment_intent=intent.id))
    assert len(list(stripe.Refund.list(payment_intent=intent.id, limit=1).auto_paging_iter())) == 2
    error = refused("card_declined", lambda: pay("pm_card_chargeDeclinedInsufficientFunds"))
    assert isinstance(error, stripe.CardError) and error.error.decline_code == "insufficient_funds"
    refused("authentication_required", lambda: pay("pm_card_authenticationRequired", off_session=True))
    visit(pay("pm_card_threeDSecure2Required", return_url=BACK).next_action.redirect_to_url.url)
    assert stripe.PaymentIntent.capture(pay(capture_method="manual").id).status == "succeeded"
    assert stripe.PaymentIntent.cancel(pay(capture_method="manual").id).status == "canceled"
    assert pay(idempotency_key="order-7").id == pay(idempotency_key="order-7").id
    refused("resource_missing", lambda: stripe.PaymentIntent.retrieve(pay(stripe_account="acct_1").id))
    token = stripe.Token.create(card={"number": "4242424242424242", "exp_month": "8", "exp_year": "2040"})
    stripe.Charge.capture(stripe.Charge.create(amount=500, currency="usd", source=token.id, capture=False).id)
    owner = stripe.Customer.create(source="tok_visa").id
    stripe.Customer.create_source(owner, source="tok_amex")
    stripe.Charge.retrieve(stripe.Charge.create(amount=500, currency="usd", customer=owner).id, expand=["refunds"])
    stripe.Transfer.create(amount=100, currency="usd", destination=stripe.Account.create(type="express").id)
    stripe.Payout.create(amount=100, currency="usd")
    stripe.Account.retrieve()
    stripe.billing.MeterEvent.create(event_name="calls", payload={"value": "1", "stripe_customer_id": owner})


def checkout() -> None:
    sessions = stripe.checkout.Session
    mug = {"price_data": {"currency": "eur", "unit_amount": 900, "product_data": {"name": "Mug"}}, "quantity": 2}
    session = sessions.create(mode="payment", line_items=[mug], success_url=BACK, invoice_creation={"enabled": True})
    time.sleep(3)
    assert sessions.retrieve(session.id, expand=["invoice", "line_items"]).invoice.amount_paid == 1800
    assert sessions.list_line_items(session.id).data[0].description == "Mug"
    assert sessions.expire(sessions.create(mode="payment", line_items=[mug], success_url=BACK).id).status == "expired"
    session = sessions.create(mode="setup", currency="usd", customer=customer(), success_url=BACK)
    assert visit(session.url) == BACK
    assert sessions.retrieve(session.id, expand=["setup_intent"]).setup_intent.status == "succeeded"
    price = stripe.Price.list(lookup_keys=["pro"], expand=["data.product"]).data[0]
    session = sessions.create(mode="subscription", line_items=[{"price": price.id, "quantity": 1}], success_url=BACK)
    visit(session.url)
    assert sessions.retrieve(session.id, expand=["subscription", "customer"]).subscription.status == "active"


def billing() -> None:
    product = stripe.Product.create(name="Team", default_price_data={"currency": "usd", "unit_amount": 100})
    stripe.Product.modify(product.id, description="For teams")
    price = stripe.Price.create(product=product.id, currency="usd", unit_amount=9000, recurring={"interval": "year"})
    stripe.Price.modify(price.id, nickname="Yearly")
    items = [{"price": "price_from_configuration"}]
    subscription = stripe.Subscription.create(customer=customer(), items=items, trial_period_days=7)
    item = subscription["items"].data[0]
    assert stripe.Subscription.modify(subscription.id, trial_end="now").status == "active"
    stripe.SubscriptionItem.modify(item.id, quantity=2, proration_behavior="always_invoice")
    stripe.SubscriptionItem.delete(stripe.SubscriptionItem.create(subscription=subscription.id, price="price_extra").id)
    stripe.Subscription.modify(subscription.id, items=[{"id": item.id, "price": price.id}])
    assert stripe.Invoice.create_preview(subscription=subscription.id).amount_due == 9000
    assert stripe.Subscription.modify(subscription.id, cancel_at_period_end=True).cancel_at
    assert stripe.Subscription.cancel(subscription.id).status == "canceled"
    failed = stripe.Subscription.create(customer=customer("pm_card_chargeCustomerFail"), items=items)
    invoice = stripe.Invoice.retrieve(failed.latest_invoice, expand=["confirmation_secret", "payments"])
    visit(invoice.hosted_invoice_url)
    assert stripe.Subscription.retrieve(failed.id).status == "active"
    owner = customer()
    for finish in (stripe.Invoice.pay, stripe.Invoice.void_invoice, stripe.Invoice.mark_uncollectible, stripe.Invoice.send_invoice):
        invoice = stripe.Invoice.create(customer=owner, collection_method="send_invoice", days_until_due=30)
        stripe.InvoiceItem.create(customer=owner, invoice=invoice.id, amount=700, currency="usd")
        finish(stripe.Invoice.finalize_invoice(invoice.id).id)
    stripe.Invoice.delete(stripe.Invoice.create(customer=owner).id)
    stripe.InvoiceItem.delete(stripe.InvoiceItem.create(customer=owner, pricing={"price": product.default_price}).id)


stripe.api_key = "sk_test_dummy"
stripe.default_http_client = ReportingClient()
for flow in (customers, payments, checkout, billing):
    flow()
for kind in (stripe.Charge, stripe.Customer, stripe.Invoice, stripe.PaymentIntent, stripe.Product, stripe.Subscription):
    assert kind.list(limit=2).data
stripe.Event.retrieve(stripe.Event.list(type="invoice.*").data[0].id)
time.sleep(30)
with urlopen("http://judge:8000/") as response:
    report = json.load(response)
for problem in report["problems"]:
    print(problem)
assert not report["problems"]
print("validated {responses} responses, and {events} events of {types} types".format(**report))
print("not validated, because the description lacks them:", *report["undescribed"])
