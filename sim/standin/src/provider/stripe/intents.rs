//! The endpoints of payment intents.

use serde_json::{Value, json};

use super::charges::{self, Owner};
use super::{cards, invoices, setups};
use crate::provider::parameters::{first, text};
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::work::Work;
use crate::words::is_among;

const UNEXPECTED_STATE: &str = "payment_intent_unexpected_state";

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("payment_intent", parameters)?;
    if let Some(method) = cards::given(work, parameters)? {
        fields["payment_method"] = method["id"].clone();
        fields["status"] = "requires_confirmation".into();
    }
    let intent = charges::open_intent(work, &fields)?;
    if parameters["confirm"] == true { pay(work, &intent, parameters) } else { Ok(intent) }
}

pub(super) fn update(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let intent = work.find_target("payment_intent")?;
    let mut fields = work.changed_fields("payment_intent", parameters)?;
    if fields.get("amount").is_some() {
        charges::check_amount(&fields["amount"])?;
    }
    let method = cards::given(work, parameters)?;
    let changes_payment =
        method.is_some() || fields.get("amount").or(fields.get("currency")).is_some();
    if changes_payment && is_among(text(&intent["status"]), "succeeded canceled requires_capture") {
        return Err(unexpected(work, &intent, "This payment can no longer be changed."));
    }
    if let Some(method) = method {
        fields["payment_method"] = method["id"].clone();
        fields["status"] = "requires_confirmation".into();
    }
    Ok(work.change(&intent, &fields))
}

fn unexpected(work: &Work<'_>, intent: &Value, message: &str) -> Refusal {
    let mut refusal = Refusal::rejected(UNEXPECTED_STATE, message);
    refusal.error["payment_intent"] = work.catalog.view(intent);
    refusal
}

pub(super) fn confirm(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let intent = work.find_target("payment_intent")?;
    work.continue_from(&intent);
    let intent = update(work, parameters)?;
    pay(work, &intent, parameters)
}

fn pay(work: &mut Work<'_>, intent: &Value, parameters: &Value) -> Refusable {
    let customer = work.get(&intent["customer"]);
    let id = first([&intent["payment_method"], &customer["default_source"]]);
    if id.is_null() {
        return Err(unexpected(work, intent, "This payment intent has no payment method."));
    }
    let method = cards::method(work, id)?;
    let intent = work.change(intent, &json!({ "_return_url": parameters["return_url"] }));
    invoices::attempt(work, &intent, &method, Owner::of(parameters))
}

/// The page on which the owner of a card authenticates its payment.
pub(super) fn authenticate(work: &mut Work<'_>, _: &Value) -> Refusable {
    let mut intent = work.find_target("payment_intent")?;
    if intent["status"] == "requires_action" {
        let method = cards::method(work, &intent["payment_method"])?;
        intent = invoices::attempt(work, &intent, &method, Owner::Present)?;
    }
    Ok(setups::leave_authentication(intent))
}

pub(super) fn capture(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let intent = work.find_target("payment_intent")?;
    let charge = work.get(&intent["latest_charge"]);
    let charge = charges::capture(work, &charge, &parameters["amount_to_capture"])?;
    let fields = json!({
        "status": "succeeded", "amount_capturable": 0, "amount_received": charge["amount_captured"],
    });
    Ok(work.announce("payment_intent.succeeded", &intent, &fields))
}

pub(super) fn cancel(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let intent = work.find_target("payment_intent")?;
    if intent["status"] == "requires_capture" {
        work.progress.reverses = true;
    }
    Ok(charges::cancel_intent(work, &intent, &parameters["cancellation_reason"]))
}
