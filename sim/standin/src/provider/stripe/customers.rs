//! Customers and their portal.

use serde_json::{Value, json};

use super::{cards, subscription_changes};
use crate::provider::refusal::Refusable;
use crate::provider::verbs;
use crate::provider::work::Work;
use crate::store::merge;

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("customer", parameters)?;
    fields["id"] = work.new_id("customer").into();
    let first_event = work.progress.events.len();
    let defaults = attach_cards(work, parameters, &fields["id"])?;
    merge(&mut fields, &defaults);
    let customer = verbs::insert(work, "customer", &fields)?;
    work.progress.events[first_event..].rotate_right(1);
    Ok(customer)
}

pub(super) fn update(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let customer = work.find_target("customer")?;
    let mut fields = work.changed_fields("customer", parameters)?;
    merge(&mut fields, &attach_cards(work, parameters, &customer["id"])?);
    Ok(work.update(&customer, &fields))
}

/// Attaches the cards that a request names, and returns the fields that make them the customer's defaults.
fn attach_cards(work: &mut Work<'_>, parameters: &Value, customer: &Value) -> Refusable {
    let mut fields = json!({});
    cards::attached(work, &parameters["payment_method"], customer)?;
    if let Some(id) = parameters["invoice_settings"].get("default_payment_method") {
        fields["invoice_settings"] =
            json!({ "default_payment_method": cards::attached(work, id, customer)? });
    }
    if !parameters["source"].is_null() {
        let card = cards::source(work, &parameters["source"])?;
        fields["default_source"] = cards::attach(work, &card, customer)?["id"].clone();
    }
    Ok(fields)
}

pub(super) fn delete(work: &mut Work<'_>, _: &Value) -> Refusable {
    let customer = work.find_target("customer")?;
    for subscription in work.having("subscription", "customer", &customer["id"]) {
        if subscription["ended_at"].is_null() {
            subscription_changes::end(work, &subscription);
        }
    }
    verbs::delete(work, "customer")
}

/// The customer looks at the portal, changes nothing, and returns.
pub(super) fn visit_portal(work: &mut Work<'_>, _: &Value) -> Refusable {
    let session = work.find_target("billing_portal.session")?;
    Ok(if session["return_url"].is_string() { session["return_url"].clone() } else { session })
}
