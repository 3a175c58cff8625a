//! Charges, and the attempt to pay a payment intent, which every payment comes down to.

use std::time::Duration;

use serde_json::{Value, json};

use super::cards::{self, Conduct, Decline};
use crate::provider::parameters::{first, integer, pick, text};
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::work::Work;
use crate::store::merge;

const AMOUNT_MAX: i64 = 99_999_999;

/// The first version of the API in which capture is asynchronous by default.
const ASYNCHRONOUS_SINCE: &str = "2024-04-10";

/// The time until such a capture has its balance transaction. The payment's own events are delivered sooner.
const SETTLEMENT_DELAY: Duration = Duration::from_secs(3);

/// The fields that a charge takes from its intent.
const INHERITED: &str = "amount application_fee_amount currency customer description invoice metadata on_behalf_of \
    receipt_email shipping statement_descriptor statement_descriptor_suffix transfer_data transfer_group";

/// Whether the owner of a card can authenticate a payment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    Absent,
    /// The owner can be asked to.
    Reachable,
    /// The owner is on one of Stripe's pages, and does.
    Present,
}

impl Owner {
    pub(super) fn of(parameters: &Value) -> Self {
        let off_session = text(&parameters["off_session"]);
        let is_on_session = off_session.is_empty() || off_session.eq_ignore_ascii_case("false");
        if is_on_session && parameters["error_on_requires_action"] != true {
            Self::Reachable
        } else {
            Self::Absent
        }
    }
}

pub(super) fn check_amount(amount: &Value) -> Refusable<i64> {
    match integer(amount) {
        ..=0 => Err(Refusal::invalid(
            "parameter_invalid_integer",
            "amount",
            "The amount must be at least 1.",
        )),
        amount @ ..=AMOUNT_MAX => Ok(amount),
        _ => {
            let message = format!("The amount must be at most {AMOUNT_MAX}.");
            Err(Refusal::invalid("amount_too_large", "amount", &message))
        }
    }
}

fn decline(method: &Value, owner: Owner) -> Option<Decline> {
    match cards::conduct(method) {
        Conduct::Declines(decline) => Some(decline),
        Conduct::DeclinesCharges => Some(cards::GENERIC),
        Conduct::Authenticates | Conduct::AuthenticatesOnce if owner != Owner::Present => {
            Some(cards::UNAUTHENTICATED)
        }
        Conduct::Pays | Conduct::Authenticates | Conduct::AuthenticatesOnce => None,
    }
}

/// Makes a charge with its event. A declined one remains, and its error names it.
fn charge(
    work: &mut Work<'_>,
    mut fields: Value,
    method: &Value,
    owner: Owner,
    captures: bool,
) -> Refusable {
    fields["payment_method"] = method["id"].clone();
    fields["payment_method_details"] = cards::details(method);
    let card = &mut fields["payment_method_details"]["card"];
    card["network"] = card["brand"].clone();
    card["checks"] = method["card"]["checks"].clone();
    fields["billing_details"] = method["billing_details"].clone();
    let charge = work.create("charge", &fields);
    if let Some(decline @ Decline(code, reason, message)) = decline(method, owner) {
        let outcome = json!({
            "network_status": "declined_by_network", "reason": reason, "seller_message": message,
            "type": "issuer_declined",
        });
        let failure = json!({
            "status": "failed", "paid": false, "failure_code": code, "failure_message": message,
            "outcome": outcome, "receipt_url": null,
        });
        work.announce("charge.failed", &charge, &failure);
        let mut refusal = cards::refusal(decline);
        refusal.error["charge"] = charge["id"].clone();
        return Err(refusal);
    }
    work.progress.is_effect = true;
    let charge = if captures { collect(work, &charge, integer(&charge["amount"])) } else { charge };
    work.emit("charge.succeeded", &charge);
    Ok(charge)
}

fn collect(work: &mut Work<'_>, charge: &Value, amount: i64) -> Value {
    let is_asynchronous =
        work.get(&charge["payment_intent"])["capture_method"] == "automatic_async";
    let transaction = if is_asynchronous {
        work.schedule("settle_charge", charge, SETTLEMENT_DELAY);
        Value::Null
    } else {
        book(work, charge, amount)
    };
    let fields =
        json!({ "captured": true, "amount_captured": amount, "balance_transaction": transaction });
    work.change(charge, &fields)
}

/// Finishes an asynchronous capture.
pub(super) fn settle(work: &mut Work<'_>, _: &Value) -> Refusable {
    let charge = work.find_target("charge")?;
    let transaction = book(work, &charge, integer(&charge["amount_captured"]));
    Ok(work.update(&charge, &json!({ "balance_transaction": transaction })))
}

/// Makes the balance transaction of a charge or a refund, and returns its id.
pub(super) fn book(work: &mut Work<'_>, source: &Value, amount: i64) -> Value {
    let id = format!("txn_{}", text(&source["id"]).replace('_', ""));
    let fields = json!({
        "amount": amount, "net": amount, "currency": source["currency"], "source": source["id"],
        "type": source["object"], "reporting_category": source["object"],
    });
    work.create_as("balance_transaction", &id, &fields)["id"].clone()
}

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("charge", parameters)?;
    check_amount(&fields["amount"])?;
    let customer = work.get(&parameters["customer"]);
    let method = if parameters["source"].is_null() && !customer.is_null() {
        let id = default_method(&customer);
        if id.is_null() {
            return Err(cards::refusal(Decline(
                "missing",
                "missing",
                "The customer has no active card.",
            )));
        }
        cards::method(work, id)?
    } else {
        cards::source(work, &parameters["source"])?
    };
    if method["object"] == "card" {
        fields["source"] = work.catalog.view(&method);
    }
    charge(work, fields, &method, Owner::Absent, parameters["capture"] != false)
}

/// The id of the payment method or the source that pays a customer's invoices.
pub(super) fn default_method(customer: &Value) -> &Value {
    first([&customer["invoice_settings"]["default_payment_method"], &customer["default_source"]])
}

pub(super) fn capture_charge(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let charge = work.find_target("charge")?;
    if !charge["payment_intent"].is_null() {
        return Err(Refusal::rejected("", "Capture the payment intent of this charge instead."));
    }
    capture(work, &charge, &parameters["amount"])
}

/// Captures an amount, or else all.
pub(super) fn capture(work: &mut Work<'_>, charge: &Value, amount: &Value) -> Refusable {
    if charge["captured"] == true {
        return Err(Refusal::rejected(
            "charge_already_captured",
            "The charge has already been captured.",
        ));
    } else if charge["refunded"] == true || charge["paid"] != true {
        return Err(Refusal::rejected(
            "charge_already_refunded",
            "The charge has failed or was released.",
        ));
    }
    let amount = check_amount(first([amount, &charge["amount"]]))?;
    if amount > integer(&charge["amount"]) {
        return Err(Refusal::rejected(
            "amount_too_large",
            "The amount exceeds what was authorized.",
        ));
    }
    work.progress.is_effect = true;
    let captured = collect(work, charge, amount);
    work.emit_change("charge.captured", charge);
    Ok(captured)
}

/// The field `next_action` of an intent that waits for authentication.
pub(super) fn next_action(flow: &str, intent: &Value) -> Value {
    let url = format!("https://hooks.stripe.com/3d_secure/{flow}/{}", text(&intent["id"]));
    json!({ "type": "redirect_to_url", "redirect_to_url": { "url": url, "return_url": intent["_return_url"] } })
}

/// Tries to pay an intent. It may succeed, wait for its capture or for authentication, or be declined.
pub(super) fn attempt(
    work: &mut Work<'_>,
    intent: &Value,
    method: &Value,
    owner: Owner,
) -> Refusable {
    if method["_is_detached"] == true {
        return Err(Refusal::rejected(
            "",
            "A payment method cannot be used after it was detached.",
        ));
    }
    work.continue_from(intent);
    let start =
        json!({ "payment_method": method["id"], "last_payment_error": null, "next_action": null });
    let intent = &work.change(intent, &start);
    if owner == Owner::Reachable && decline(method, owner) == Some(cards::UNAUTHENTICATED) {
        let fields =
            json!({ "status": "requires_action", "next_action": next_action("payment", intent) });
        return Ok(work.announce("payment_intent.requires_action", intent, &fields));
    }
    let mut fields = pick(intent, INHERITED);
    fields["payment_intent"] = intent["id"].clone();
    let captures = intent["capture_method"] != "manual";
    let charge = charge(work, fields, method, owner, captures).map_err(|mut refusal| {
        if method["object"] == "payment_method" {
            refusal.error["payment_method"] = work.catalog.view(method);
        }
        let failure = json!({
            "status": "requires_payment_method", "payment_method": null,
            "last_payment_error": refusal.error, "latest_charge": refusal.error["charge"],
        });
        let failed = work.announce("payment_intent.payment_failed", intent, &failure);
        refusal.error["payment_intent"] = work.catalog.view(&failed);
        refusal
    })?;
    let is_saved = !intent["setup_future_usage"].is_null() && !intent["customer"].is_null();
    if is_saved && method["customer"].is_null() {
        let method = cards::attach(work, method, &intent["customer"])?;
        work.change(&method, &json!({ "_is_set_up": true }));
    }
    let (event, mut fields) = if captures {
        (
            "payment_intent.succeeded",
            json!({ "status": "succeeded", "amount_received": intent["amount"] }),
        )
    } else {
        let fields = json!({ "status": "requires_capture", "amount_capturable": intent["amount"] });
        ("payment_intent.amount_capturable_updated", fields)
    };
    merge(&mut fields, &json!({ "latest_charge": charge["id"] }));
    Ok(work.announce(event, intent, &fields))
}

/// Makes an intent with its event.
pub(super) fn open_intent(work: &mut Work<'_>, fields: &Value) -> Refusable {
    check_amount(&fields["amount"])?;
    let mut fields = fields.clone();
    let has_default = fields["capture_method"].is_null() && fields["invoice"].is_null();
    if has_default && work.version() >= ASYNCHRONOUS_SINCE {
        fields["capture_method"] = "automatic_async".into();
    }
    let intent = work.create("payment_intent", &fields);
    work.emit("payment_intent.created", &intent);
    Ok(intent)
}

pub(super) fn cancel_intent(work: &mut Work<'_>, intent: &Value, reason: &Value) -> Value {
    let fields = json!({
        "status": "canceled", "canceled_at": work.now.unix_s, "cancellation_reason": reason,
        "amount_capturable": 0, "next_action": null,
    });
    work.announce("payment_intent.canceled", intent, &fields)
}
