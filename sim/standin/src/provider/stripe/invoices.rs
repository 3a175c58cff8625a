//! Invoices, from their draft to their payment, and what that does to their subscription.

use std::time::Duration;

use serde_json::{Value, json};

use super::charges::{self, Owner};
use super::{cards, invoice_items};
use crate::provider::parameters::{first, integer, text};
use crate::provider::refusal::{Refusable, Refusal, Stage};
use crate::provider::work::Work;
use crate::store::merge;
use crate::words::is_among;

/// The time after which Stripe finalizes and collects an invoice with `auto_advance`.
const ADVANCE_DELAY: Duration = Duration::from_secs(3_600);

pub(super) const DAY_S: i64 = 86_400;

/// The fields with which an invoice names its subscription, in both forms.
pub(super) fn parent(subscription: &Value) -> Value {
    let details =
        json!({ "subscription": subscription["id"], "metadata": subscription["metadata"] });
    json!({
        "customer": subscription["customer"], "collection_method": subscription["collection_method"],
        "subscription": subscription["id"], "subscription_details": { "metadata": subscription["metadata"] },
        "parent": { "type": "subscription_details", "subscription_details": details, "quote_details": null },
    })
}

/// Makes a draft with its event. It `takes_pending` items of its customer besides these lines.
pub(super) fn draft(
    work: &mut Work<'_>,
    fields: &Value,
    lines: Vec<Value>,
    takes_pending: bool,
) -> Refusable {
    let customer = work.get(&fields["customer"]);
    let mut all = fields.clone();
    for name in ["address", "email", "name", "phone"] {
        all[format!("customer_{name}")] = customer[name].clone();
    }
    let invoice = work.create("invoice", &all);
    let mut invoice = invoice_items::add_lines(work, &invoice["id"], lines)?;
    if takes_pending {
        invoice = invoice_items::add_pending(work, &invoice)?;
    }
    work.emit("invoice.created", &invoice);
    Ok(invoice)
}

pub(super) fn due_date(work: &Work<'_>, days: &Value) -> Value {
    days.as_i64().map(|days| work.now.unix_s.saturating_add(days.saturating_mul(DAY_S))).into()
}

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = json!({ "due_date": due_date(work, &parameters["days_until_due"]) });
    let subscription = work.get(&parameters["subscription"]);
    if !subscription.is_null() {
        merge(&mut fields, &parent(&subscription));
    }
    merge(&mut fields, &work.initial_fields("invoice", parameters)?);
    let takes_pending =
        parameters["pending_invoice_items_behavior"] == "include" || !subscription.is_null();
    let invoice = draft(work, &fields, Vec::new(), takes_pending)?;
    if invoice["auto_advance"] == true {
        work.schedule("advance_invoice", &invoice, ADVANCE_DELAY);
    }
    Ok(invoice)
}

/// Gives a draft its number and its pages.
fn open(work: &mut Work<'_>, invoice: &Value) -> Value {
    let id = text(&invoice["id"]);
    // One word, so that the rules take it for a generated id.
    let number = id.trim_start_matches("in_").to_uppercase();
    let fields = json!({
        "status": "open", "number": number, "effective_at": work.now.unix_s, "ending_balance": 0,
        "hosted_invoice_url": format!("https://invoice.stripe.com/i/{id}"),
        "invoice_pdf": format!("https://pay.stripe.com/invoice/{id}/pdf"),
        "status_transitions": { "finalized_at": work.now.unix_s },
    });
    work.change(invoice, &fields)
}

/// Opens a draft for payment, or marks it paid if nothing is due. Any other invoice stays as it is.
pub(super) fn finalize(work: &mut Work<'_>, invoice: &Value) -> Refusable {
    if invoice["status"] != "draft" {
        return Ok(invoice.clone());
    }
    work.continue_from(invoice);
    if invoice["amount_due"] == 0 {
        return Ok(finalize_paid(work, invoice, &Value::Null));
    }
    let mut fields = json!({
        "amount": invoice["amount_due"], "currency": invoice["currency"], "customer": invoice["customer"],
        "invoice": invoice["id"],
    });
    if !invoice["subscription"].is_null() {
        fields["setup_future_usage"] = "off_session".into();
    }
    let intent = charges::open_intent(work, &fields)?;
    link(work, invoice, &intent);
    let invoice = open(work, invoice);
    work.emit("invoice.finalized", &invoice);
    Ok(invoice)
}

/// Finalizes a draft that needs no payment, or that this intent has paid already.
pub(super) fn finalize_paid(work: &mut Work<'_>, invoice: &Value, intent: &Value) -> Value {
    if !intent.is_null() {
        link(work, invoice, intent);
    }
    let invoice = open(work, invoice);
    work.emit("invoice.finalized", &invoice);
    mark_paid(work, &invoice, intent)
}

fn link(work: &mut Work<'_>, invoice: &Value, intent: &Value) {
    let fields = json!({
        "invoice": invoice["id"], "amount_requested": intent["amount"], "currency": intent["currency"],
        "payment": { "type": "payment_intent", "payment_intent": intent["id"] },
    });
    let payment = work.create("invoice_payment", &fields);
    let links = json!({
        "payment_intent": intent["id"], "payments": { "data": [work.catalog.view(&payment)] },
        "confirmation_secret": { "type": "payment_intent", "client_secret": intent["client_secret"] },
    });
    work.change(invoice, &links);
}

/// Without an intent, no money has moved at Stripe.
fn mark_paid(work: &mut Work<'_>, invoice: &Value, intent: &Value) -> Value {
    let transitions = json!({ "paid_at": work.now.unix_s });
    let mut fields = json!({
        "status": "paid", "paid": true, "attempted": true, "amount_paid": invoice["amount_due"],
        "amount_remaining": 0, "charge": intent["latest_charge"], "status_transitions": transitions,
    });
    let mut payment = Value::Null;
    if !intent.is_null() {
        fields["attempt_count"] = (integer(&invoice["attempt_count"]) + 1).into();
        let paid = json!({ "status": "paid", "amount_paid": intent["amount"], "status_transitions": transitions });
        payment = work.change(&invoice["payments"]["data"][0], &paid);
        fields["payments"] = json!({ "data": [work.catalog.view(&payment)] });
    }
    let invoice = work.change(invoice, &fields);
    let subscription = work.get(&invoice["subscription"]);
    if is_among(text(&subscription["status"]), "incomplete past_due unpaid") {
        let mut fields = json!({ "status": "active" });
        let saves =
            subscription["payment_settings"]["save_default_payment_method"] == "on_subscription";
        if saves && !intent.is_null() {
            fields["default_payment_method"] = intent["payment_method"].clone();
        }
        if subscription["_is_announced"] == true {
            work.update(&subscription, &fields);
        } else {
            work.change(&subscription, &fields);
        }
    }
    work.emit("invoice.paid", &invoice);
    if invoice["paid_out_of_band"] != true {
        work.emit("invoice.payment_succeeded", &invoice);
    }
    if !payment.is_null() && work.version() >= "2025-03-31" {
        work.emit("invoice_payment.paid", &payment);
    }
    invoice
}

/// Tries to pay an intent, and tells its invoice, if it has one.
pub(super) fn attempt(
    work: &mut Work<'_>,
    intent: &Value,
    method: &Value,
    owner: Owner,
) -> Refusable {
    let result = charges::attempt(work, intent, method, owner);
    let invoice = work.get(&intent["invoice"]);
    if invoice.is_null() {
        return result;
    }
    if let Some(intent) = result.as_ref().ok().filter(|intent| intent["status"] == "succeeded") {
        mark_paid(work, &invoice, intent);
        return result;
    }
    let count = integer(&invoice["attempt_count"]) + 1;
    let failed = json!({ "attempted": true, "attempt_count": count });
    let invoice = work.announce("invoice.payment_failed", &invoice, &failed);
    if result.is_ok() {
        work.emit("invoice.payment_action_required", &invoice);
    }
    result
}

/// Charges an open invoice to a payment method, or else to the default one. Fails unless that pays it.
pub(super) fn collect(
    work: &mut Work<'_>,
    invoice: &Value,
    method: Option<Value>,
    owner: Owner,
) -> Refusable {
    if invoice["status"] == "paid" {
        return Ok(invoice.clone());
    }
    let subscription = work.get(&invoice["subscription"]);
    let customer = work.get(&invoice["customer"]);
    let default = first([
        &invoice["default_payment_method"],
        &subscription["default_payment_method"],
        charges::default_method(&customer),
    ]);
    let method = match method {
        Some(method) => method,
        None if default.is_null() => {
            let message = "This customer has no attached payment source or default payment method.";
            return Err(Refusal::rejected("resource_missing", message));
        }
        None => cards::method(work, default)?,
    };
    let intent = work.get(&invoice["payment_intent"]);
    if intent["status"] == "canceled" {
        return Err(Refusal::rejected("", "The payment intent of this invoice was canceled."));
    }
    if attempt(work, &intent, &method, owner)?["status"] != "succeeded" {
        let mut refusal = cards::refusal(cards::UNAUTHENTICATED);
        refusal.error["code"] = "invoice_payment_intent_requires_action".into();
        return Err(refusal);
    }
    Ok(work.get(&invoice["id"]))
}

pub(super) fn finalize_invoice(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut invoice = work.find_target("invoice")?;
    if parameters["auto_advance"] == true {
        invoice = work.change(&invoice, &json!({ "auto_advance": true }));
        work.schedule("advance_invoice", &invoice, ADVANCE_DELAY);
    }
    finalize(work, &invoice)
}

pub(super) fn pay(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let invoice = work.find_target("invoice")?;
    work.continue_from(&invoice);
    let invoice = finalize(work, &invoice)?;
    if parameters["paid_out_of_band"] == true && invoice["status"] != "paid" {
        withdraw(work, &invoice, "duplicate");
        let invoice = work.change(&invoice, &json!({ "paid_out_of_band": true }));
        return Ok(mark_paid(work, &invoice, &Value::Null));
    }
    let method = cards::given(work, parameters)?;
    collect(work, &invoice, method, Owner::Reachable)
}

/// What Stripe does by itself with an invoice that has `auto_advance`.
pub(super) fn advance(work: &mut Work<'_>, _: &Value) -> Refusable {
    let invoice = work.find_target("invoice")?;
    if invoice["auto_advance"] != true || !is_among(text(&invoice["status"]), "draft open") {
        return Ok(invoice);
    }
    let invoice = finalize(work, &invoice)?;
    if invoice["collection_method"] != "charge_automatically" {
        return Ok(invoice);
    }
    // The invoice stays open if it cannot be charged.
    collect(work, &invoice, None, Owner::Absent)
        .map_err(|refusal| Refusal { stage: Stage::Attempted, ..refusal })
}

/// Each request sends an email.
pub(super) fn send(work: &mut Work<'_>, _: &Value) -> Refusable {
    let invoice = work.find_target("invoice")?;
    let invoice = finalize(work, &invoice)?;
    work.progress.number = None;
    work.progress.is_effect = true;
    work.emit("invoice.sent", &invoice);
    Ok(invoice)
}

fn withdraw(work: &mut Work<'_>, invoice: &Value, reason: &str) {
    let intent = work.get(&invoice["payment_intent"]);
    if text(&intent["status"]).starts_with("requires_") {
        charges::cancel_intent(work, &intent, &reason.into());
    }
}

pub(super) fn void(work: &mut Work<'_>, _: &Value) -> Refusable {
    let invoice = work.find_target("invoice")?;
    let invoice = mark_void(work, &invoice);
    let subscription = work.get(&invoice["subscription"]);
    if subscription["status"] == "incomplete" {
        work.update(
            &subscription,
            &json!({ "status": "incomplete_expired", "ended_at": work.now.unix_s }),
        );
    }
    Ok(invoice)
}

pub(super) fn mark_void(work: &mut Work<'_>, invoice: &Value) -> Value {
    withdraw(work, invoice, "void_invoice");
    let fields =
        json!({ "status": "void", "status_transitions": { "voided_at": work.now.unix_s } });
    work.announce("invoice.voided", invoice, &fields)
}

/// The page on which a customer pays an open invoice.
pub(super) fn visit(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let invoice = work.find_target("invoice")?;
    if invoice["status"] != "open" {
        return Ok(invoice);
    }
    work.continue_from(&invoice);
    let method =
        cards::method(work, first([&parameters["payment_method"], &"pm_card_visa".into()]))?;
    collect(work, &invoice, Some(method), Owner::Present)
}
