//! Refunds.

use serde_json::{Value, json};

use super::charges;
use crate::provider::parameters::{integer, pick, text};
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::verbs;
use crate::provider::work::Work;
use crate::store::merge;

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("refund", parameters)?;
    let charge = refundable(work, parameters)?;
    let whole =
        integer(&charge[if charge["captured"] == true { "amount_captured" } else { "amount" }]);
    let left = whole - integer(&charge["amount_refunded"]);
    if left == 0 {
        let message = format!("Charge {} has already been refunded.", text(&charge["id"]));
        return Err(Refusal::rejected("charge_already_refunded", &message));
    }
    let amount =
        if fields["amount"].is_null() { left } else { charges::check_amount(&fields["amount"])? };
    if amount > left {
        let message =
            format!("The refund of {amount} is greater than the unrefunded amount of {left}.");
        let mut refusal = Refusal::rejected("amount_too_large", &message);
        refusal.error["param"] = "amount".into();
        return Err(refusal);
    }
    let id = work.new_id("refund");
    let source = json!({ "id": id, "object": "refund", "currency": charge["currency"] });
    merge(&mut fields, &source);
    fields["balance_transaction"] = charges::book(work, &source, -amount);
    fields["amount"] = amount.into();
    fields["charge"] = charge["id"].clone();
    fields["payment_intent"] = charge["payment_intent"].clone();
    merge(&mut fields, &pick(&charge, "customer payment_method"));
    let refund = verbs::insert(work, "refund", &fields)?;
    work.change(
        &charge,
        &json!({ "amount_refunded": whole - left + amount, "refunded": amount == left }),
    );
    work.emit_change("charge.refunded", &charge);
    // A subscription that goes on will charge again.
    let invoice = work.get(&charge["invoice"]);
    let goes_on = invoice["billing_reason"] == "subscription_create"
        && work.get(&invoice["subscription"])["status"] != "canceled";
    work.progress.reverses = amount == whole && !goes_on;
    Ok(refund)
}

/// The successful charge that a request names.
fn refundable(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let charge = if parameters["payment_intent"].is_null() {
        work.find("charge", &parameters["charge"])?
    } else {
        let intent = work.find("payment_intent", &parameters["payment_intent"])?;
        work.get(&intent["latest_charge"])
    };
    // The authorization of an intent is released by cancelling that.
    let is_held = charge["captured"] != true && !charge["payment_intent"].is_null();
    if charge["paid"] != true || is_held {
        return Err(Refusal::rejected(
            "",
            "This payment does not have a successful charge to refund.",
        ));
    }
    Ok(charge)
}
