//! The start of a subscription, its items and its invoices.

use serde_json::{Value, json};

use super::charges::{self, Owner};
use super::invoices::{self, DAY_S};
use super::prices::{self, Purchase};
use super::{cards, invoice_items, setups};
use crate::provider::parameters::{self, first, integer, items, pick, text};
use crate::provider::refusal::{Refusable, Refusal, Stage};
use crate::provider::work::Work;
use crate::store::merge;

/// Stripe's limits.
const ITEMS_MAX: usize = 20;
const TRIAL_DAYS_MAX: i64 = 730;

/// The first version of the API whose default billing mode is `flexible`. Only `classic` is emulated.
const FLEXIBLE_SINCE: &str = "2025-09-30";

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    parameters::require(parameters, "customer items")?;
    let mut purchases = Vec::new();
    for item in items(&parameters["items"]) {
        purchases.push((recurring(work, item)?, item["metadata"].clone()));
    }
    add_invoice_items(work, parameters, &parameters["customer"])?;
    start(work, parameters, &purchases, Vec::new(), Owner::Reachable)
}

pub(super) fn recurring(work: &mut Work<'_>, item: &Value) -> Refusable<Purchase> {
    let purchase = Purchase::read(work, item, true)?;
    if !purchase.recurs() {
        return Err(Refusal::invalid("", "items", "A subscription needs a recurring price."));
    }
    Ok(purchase)
}

pub(super) fn add_invoice_items(
    work: &mut Work<'_>,
    parameters: &Value,
    customer: &Value,
) -> Refusable<()> {
    for item in items(&parameters["add_invoice_items"]) {
        let mut fields = pick(item, "price price_data quantity metadata");
        fields["customer"] = customer.clone();
        invoice_items::create(work, &fields)?;
    }
    Ok(())
}

/// The end of the trial that a request asks for, unless that is now.
pub(super) fn trial_end_s(work: &Work<'_>, parameters: &Value) -> Refusable<Option<i64>> {
    let now_s = work.now.unix_s;
    let days = parameters["trial_period_days"].as_i64().filter(|days| *days != 0);
    let end_s = parameters["trial_end"].as_i64().or(days.map(|days| now_s + days * DAY_S));
    if end_s.is_some_and(|end_s| end_s <= now_s || end_s > now_s + TRIAL_DAYS_MAX * DAY_S) {
        let message = format!("A trial must end within the next {TRIAL_DAYS_MAX} days.");
        return Err(Refusal::invalid("", "trial_end", &message));
    }
    Ok(end_s)
}

/// Makes a subscription to `purchases`, each with its metadata, and tries to collect its first invoice, which also
/// has the `extra_lines`.
pub(super) fn start(
    work: &mut Work<'_>,
    parameters: &Value,
    purchases: &[(Purchase, Value)],
    extra_lines: Vec<Value>,
    owner: Owner,
) -> Refusable {
    let mut fields = work.initial_fields("subscription", parameters)?;
    let customer = work.get(&parameters["customer"]);
    fields["default_payment_method"] =
        cards::attached(work, &parameters["default_payment_method"], &customer["id"])?;
    let mode = parameters["billing_mode"]["type"].as_str();
    fields["_is_flexible"] =
        mode.map_or(work.version() >= FLEXIBLE_SINCE, |mode| mode == "flexible").into();
    let trial_end_s = trial_end_s(work, parameters)?;
    if let Some(end_s) = trial_end_s {
        merge(&mut fields, &trial(work, end_s));
    } else if fields["collection_method"] == "send_invoice" {
        fields["status"] = "active".into();
    }
    let subscription = work.create("subscription", &fields);
    let all = purchases
        .iter()
        .map(|(purchase, metadata)| new_item(work, &subscription, purchase, metadata));
    let all: Vec<_> = all.collect();
    let subscription = set_items(work, &subscription, &all, true)?;
    let subscription = schedule_end(work, &subscription, parameters);
    let first_event = work.progress.events.len();
    let mut lines = period_lines(work, &subscription);
    lines.extend(extra_lines);
    let invoice = bill(work, &subscription, "subscription_create", lines)?;
    // Before basil, Checkout made the subscription first, and activated it after the payment.
    if owner == Owner::Present && work.version() < "2025-03-31" {
        announce(work, &subscription, first_event);
    }
    let behavior = text(&parameters["payment_behavior"]);
    if behavior != "default_incomplete" {
        collect(work, &invoice, behavior, owner)?;
    }
    let method =
        first([&subscription["default_payment_method"], charges::default_method(&customer)]);
    if trial_end_s.is_some() && method.is_null() && owner != Owner::Present {
        let setup = setups::create(work, &json!({ "customer": customer["id"] }))?;
        work.change(&subscription, &json!({ "pending_setup_intent": setup["id"] }));
    }
    let subscription = announce(work, &subscription, first_event);
    // An incomplete subscription lapses unless it is paid, and that payment is the effect.
    work.progress.is_effect = subscription["status"] != "incomplete";
    Ok(subscription)
}

pub(super) fn trial(work: &Work<'_>, end_s: i64) -> Value {
    json!({ "status": "trialing", "trial_start": work.now.unix_s, "trial_end": end_s, "billing_cycle_anchor": end_s })
}

/// Emits the event of a new subscription once, at this place among the request's events.
fn announce(work: &mut Work<'_>, subscription: &Value, place: usize) -> Value {
    let current = work.get(&subscription["id"]);
    if current["_is_announced"] == true {
        return current;
    }
    let current =
        work.announce("customer.subscription.created", &current, &json!({ "_is_announced": true }));
    work.progress.events[place..].rotate_right(1);
    current
}

/// Returns whether the invoice is paid or was sent. A failure is an error only if the request says so.
pub(super) fn collect(
    work: &mut Work<'_>,
    invoice: &Value,
    behavior: &str,
    owner: Owner,
) -> Refusable<bool> {
    if invoice["collection_method"] == "send_invoice" {
        return Ok(true);
    }
    match invoices::collect(work, invoice, None, owner) {
        Ok(_) => Ok(true),
        Err(refusal) if refusal.stage != Stage::Attempted => Err(refusal),
        Err(mut refusal) if behavior == "error_if_incomplete" => {
            refusal.stage = Stage::Rejected;
            refusal.error = pick(&refusal.error, "type code decline_code message");
            Err(refusal)
        }
        Err(_) => Ok(false),
    }
}

pub(super) fn new_item(
    work: &mut Work<'_>,
    subscription: &Value,
    purchase: &Purchase,
    metadata: &Value,
) -> Value {
    let fields = json!({
        "subscription": subscription["id"], "price": purchase.price, "plan": purchase.plan(work),
        "quantity": purchase.quantity, "metadata": metadata,
    });
    work.create("subscription_item", &fields)
}

/// Gives a subscription these items, and gives them its period, which `restarts` now or stays.
pub(super) fn set_items(
    work: &mut Work<'_>,
    subscription: &Value,
    all: &[Value],
    restarts: bool,
) -> Refusable {
    let Some(leader) = all.first().filter(|_| all.len() <= ITEMS_MAX) else {
        return Err(Refusal::invalid(
            "",
            "items",
            &format!("A subscription has 1 to {ITEMS_MAX} items."),
        ));
    };
    for (index, item) in all.iter().enumerate() {
        if all[..index].iter().any(|other| other["price"]["id"] == item["price"]["id"]) {
            return Err(Refusal::rejected(
                "",
                "A subscription cannot have two items with the same price.",
            ));
        }
    }
    let mut fields = pick(subscription, "current_period_start current_period_end");
    if restarts {
        fields["current_period_start"] = work.now.unix_s.into();
        fields["current_period_end"] = if subscription["status"] == "trialing" {
            subscription["trial_end"].clone()
        } else {
            prices::period_end_s(&leader["price"]["recurring"], work.now.unix_s)?.into()
        };
    }
    let views: Vec<_> =
        all.iter().map(|item| work.catalog.view(&work.change(item, &fields))).collect();
    let single = if all.len() == 1 { leader } else { &Value::Null };
    let mut changed = work.change(subscription, &fields);
    // A merge would keep the metadata of the former plan.
    changed["plan"] = single["plan"].clone();
    work.put(&changed);
    let summary = json!({
        "items": { "data": views, "total_count": all.len() }, "quantity": single["quantity"],
        "currency": leader["price"]["currency"],
    });
    Ok(work.change(subscription, &summary))
}

/// Applies `cancel_at_period_end` or `cancel_at`.
pub(super) fn schedule_end(work: &mut Work<'_>, subscription: &Value, parameters: &Value) -> Value {
    let period_end = &subscription["current_period_end"];
    let (is_at_period_end, end) =
        match (parameters["cancel_at_period_end"].as_bool(), parameters.get("cancel_at")) {
            (Some(true), _) => (true, period_end),
            (_, Some(Value::String(_))) => (false, period_end),
            (_, Some(time)) => (false, time),
            (Some(false), None) => (false, &Value::Null),
            (None, None) => return subscription.clone(),
        };
    let mut fields = json!({
        "cancel_at_period_end": is_at_period_end, "cancel_at": end, "canceled_at": null,
        "cancellation_details": { "reason": null },
    });
    if !end.is_null() {
        fields["canceled_at"] =
            first([&subscription["canceled_at"], &work.now.unix_s.into()]).clone();
        fields["cancellation_details"]["reason"] = "cancellation_requested".into();
    }
    work.change(subscription, &fields)
}

pub(super) fn period_lines(work: &mut Work<'_>, subscription: &Value) -> Vec<Value> {
    let all = items(&subscription["items"]["data"]).iter();
    all.map(|item| invoice_items::line_of_period(work, subscription, item)).collect()
}

/// Makes and finalizes the latest invoice of a subscription.
pub(super) fn bill(
    work: &mut Work<'_>,
    subscription: &Value,
    reason: &str,
    lines: Vec<Value>,
) -> Refusable {
    let mut fields = invoices::parent(subscription);
    fields["billing_reason"] = reason.into();
    fields["due_date"] = invoices::due_date(work, &subscription["days_until_due"]);
    let invoice = invoices::draft(work, &fields, lines, true)?;
    work.change(subscription, &json!({ "latest_invoice": invoice["id"] }));
    invoices::finalize(work, &invoice)
}

/// The invoice for the next period of a subscription as it is.
pub(super) fn preview_invoice(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    const ID: &str = "upcoming_in_preview";
    let mut own = work.having("subscription", "customer", &parameters["customer"]).into_iter();
    let mut subscription = match &parameters["subscription"] {
        Value::Null => own.find(|own| own["ended_at"].is_null()).unwrap_or_default(),
        id => work.find("subscription", id)?,
    };
    if subscription.is_null() || !subscription["ended_at"].is_null() {
        let refusal =
            Refusal::rejected("invoice_upcoming_none", "This customer has no upcoming invoice.");
        return Err(Refusal { status: 404, ..refusal });
    }
    subscription["status"] = "active".into();
    let start_s = integer(&subscription["current_period_end"]);
    let mut lines = Vec::new();
    for (count, mut line) in (1..).zip(period_lines(work, &subscription)) {
        let end_s = prices::period_end_s(&line["price"]["recurring"], start_s)?;
        line["period"] = json!({ "start": start_s, "end": end_s });
        lines.push(invoice_items::numbered(work, ID, count, line));
    }
    for (count, item) in
        (1..).skip(lines.len()).zip(invoice_items::pending_prorations(work, &subscription))
    {
        lines.push(invoice_items::numbered(work, ID, count, invoice_items::line_of_item(&item)));
    }
    let mut fields = invoices::parent(&subscription);
    merge(&mut fields, &invoice_items::totals(&lines));
    merge(&mut fields, &json!({ "billing_reason": "upcoming", "next_payment_attempt": start_s }));
    Ok(work.blank("invoice", ID, &fields))
}
