//! Changes to a subscription and its items, and its cancellation.
//!
//! A change is prorated as if no part of the period had passed. Otherwise a delay would change the amount.

use serde_json::{Value, json};

use super::charges::Owner;
use super::prices::{self, Purchase};
use super::{cards, invoice_items, invoices, subscriptions};
use crate::provider::parameters::{self, first, integer, items, pick, text};
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::work::Work;
use crate::store::merge;
use crate::words::{self, is_among};

pub(super) fn update(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let subscription = work.find_target("subscription")?;
    change(work, &subscription, parameters)
}

fn change(work: &mut Work<'_>, before: &Value, parameters: &Value) -> Refusable {
    let mut names = words::children(parameters).map(|(name, _)| name);
    if !before["ended_at"].is_null()
        && names.any(|name| !is_among(&name, "metadata cancellation_details expand"))
    {
        let message =
            "A canceled subscription can only update its cancellation_details and metadata.";
        return Err(Refusal::rejected("", message));
    }
    let first_event = work.progress.events.len();
    let mut fields = work.changed_fields("subscription", parameters)?;
    if let Some(id) = parameters.get("default_payment_method") {
        fields["default_payment_method"] = cards::attached(work, id, &before["customer"])?;
    }
    subscriptions::add_invoice_items(work, parameters, &before["customer"])?;
    let all = changed_items(work, before, parameters)?;
    let mut restarts = restarts_period(work, before, &all, parameters);
    if restarts {
        fields["billing_cycle_anchor"] = work.now.unix_s.into();
    }
    let mut is_billed = restarts;
    if let Some(end_s) = subscriptions::trial_end_s(work, parameters)? {
        restarts = before["trial_end"] != end_s;
        is_billed = false;
        if restarts {
            merge(&mut fields, &subscriptions::trial(work, end_s));
        }
    } else if parameters["trial_end"] == "now" && before["status"] == "trialing" {
        let now_s = work.now.unix_s;
        merge(
            &mut fields,
            &json!({ "status": "active", "trial_end": now_s, "billing_cycle_anchor": now_s }),
        );
        restarts = true;
        is_billed = true;
    }
    let subscription = work.change(before, &fields);
    let subscription = subscriptions::set_items(work, &subscription, &all, restarts)?;
    let subscription = subscriptions::schedule_end(work, &subscription, parameters);
    let lines =
        lines(work, [before, &subscription], text(&parameters["proration_behavior"]), is_billed);
    if !lines.is_empty() {
        let invoice = subscriptions::bill(work, &subscription, "subscription_update", lines)?;
        work.progress.is_effect |= integer(&invoice["amount_due"]) > 0;
        let behavior = text(&parameters["payment_behavior"]);
        let is_settled = match behavior {
            "default_incomplete" => invoice["status"] == "paid",
            _ => subscriptions::collect(work, &invoice, behavior, Owner::Reachable)?,
        };
        if !is_settled {
            work.change(&subscription, &json!({ "status": "past_due" }));
        }
    } else if parameters["proration_behavior"] != "none" {
        defer_prorations(work, [before, &subscription])?;
    }
    // A further item is billed in each later period, even without a proration.
    work.progress.is_effect |= all.len() > items(&before["items"]["data"]).len();
    let event_count = work.progress.events.len();
    let subscription = work.emit_update(before);
    let added = work.progress.events.len() - event_count;
    work.progress.events[first_event..].rotate_right(added);
    Ok(subscription)
}

fn amount_of(all: &[Value]) -> i64 {
    prices::total(all.iter().map(|item| Purchase::of_item(item).amount()))
}

/// Whether a change that leaves `all` these items starts a new period, apart from the start or end of a trial.
fn restarts_period(work: &mut Work<'_>, before: &Value, all: &[Value], parameters: &Value) -> bool {
    if before["status"] == "trialing" {
        return false;
    }
    let anchor = &parameters["billing_cycle_anchor"];
    if *anchor == "now" || anchor["type"] == "now" {
        return true;
    }
    let former = items(&before["items"]["data"]);
    let interval =
        |all: &[Value]| all.first().map(|item| pick(&item["plan"], "interval interval_count"));
    let was_free =
        amount_of(former) == 0 && former.iter().all(|item| item["plan"]["usage_type"] != "metered");
    let restarts = interval(all) != interval(former) || was_free && amount_of(all) > 0;
    if restarts && before["_is_flexible"] == true {
        work.progress.ignored = Some("billing_mode[type]=flexible");
    }
    restarts
}

/// Leaves a credit for each item as it was, and a charge for it as it is, to the next invoice.
fn defer_prorations(work: &mut Work<'_>, [before, after]: [&Value; 2]) -> Refusable<()> {
    if after["status"] == "trialing" {
        return Ok(());
    }
    let was_effect = work.progress.is_effect;
    for (subscription, other, sign) in [(before, after, -1), (after, before, 1)] {
        for item in items(&subscription["items"]["data"]) {
            let is_same = |own: &Value| {
                own["price"]["id"] == item["price"]["id"] && own["quantity"] == item["quantity"]
            };
            let amount = Purchase::of_item(item).amount().saturating_mul(sign);
            if amount != 0 && !items(&other["items"]["data"]).iter().any(is_same) {
                let mut line = invoice_items::line_of_period(work, subscription, item);
                line["amount"] = amount.into();
                invoice_items::defer(work, subscription, &line)?;
            }
        }
    }
    // The prorations of successive changes add up to that of the last state, so repeating one costs nothing.
    work.progress.is_effect = was_effect;
    Ok(())
}

/// The lines that are invoiced at once for a change. A new period `is_billed` in any case.
fn lines(
    work: &mut Work<'_>,
    [before, after]: [&Value; 2],
    proration: &str,
    is_billed: bool,
) -> Vec<Value> {
    let amount = |subscription: &Value| amount_of(items(&subscription["items"]["data"]));
    let is_prorated = proration == "always_invoice"
        && after["status"] != "trialing"
        && amount(before) != amount(after);
    if !is_billed && !is_prorated {
        return Vec::new();
    }
    let mut lines = subscriptions::period_lines(work, after);
    if before["status"] != "trialing" && proration != "none" {
        for mut credit in subscriptions::period_lines(work, before) {
            credit["amount"] = integer(&credit["amount"]).saturating_neg().into();
            merge(
                &mut credit,
                &json!({ "proration": true, "parent": { "subscription_item_details": { "proration": true } } }),
            );
            lines.push(credit);
        }
    }
    lines
}

/// Applies the parameter `items`, and returns all that remain.
fn changed_items(
    work: &mut Work<'_>,
    subscription: &Value,
    parameters: &Value,
) -> Refusable<Vec<Value>> {
    let mut all = items(&subscription["items"]["data"]).to_vec();
    for given in items(&parameters["items"]) {
        if given["id"].is_null() {
            let purchase = subscriptions::recurring(work, given)?;
            all.push(subscriptions::new_item(work, subscription, &purchase, &given["metadata"]));
            continue;
        }
        let place = all.iter().position(|item| item["id"] == given["id"]);
        let place =
            place.ok_or_else(|| Refusal::no_such("subscription_item", text(&given["id"])))?;
        if given["deleted"] == true {
            work.change(&all.remove(place), &json!({ "deleted": true }));
            continue;
        }
        let mut wanted = given.clone();
        let price = &all[place]["price"]["id"];
        // Another price starts with a quantity of 1.
        if given["price_data"].is_null() && first([&given["price"], &given["plan"], price]) == price
        {
            wanted["price"] = price.clone();
            wanted["quantity"] = first([&given["quantity"], &all[place]["quantity"]]).clone();
        }
        let purchase = subscriptions::recurring(work, &wanted)?;
        let mut item = work.change(&all[place], &pick(given, "metadata"));
        item["plan"] = purchase.plan(work);
        item["quantity"] = purchase.quantity.into();
        item["price"] = purchase.price;
        work.put(&item);
        all[place] = item;
    }
    Ok(all)
}

/// Makes a request about one item a change to its subscription.
fn change_item(
    work: &mut Work<'_>,
    subscription: &Value,
    item: Value,
    parameters: &Value,
) -> Refusable {
    let subscription = work.find("subscription", subscription)?;
    let mut whole = pick(parameters, "proration_behavior payment_behavior");
    whole["items"] = vec![item].into();
    change(work, &subscription, &whole)
}

const ITEM_FIELDS: &str = "price plan price_data quantity metadata";

pub(super) fn create_item(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    parameters::require(parameters, "subscription")?;
    let changed =
        change_item(work, &parameters["subscription"], pick(parameters, ITEM_FIELDS), parameters)?;
    work.progress.is_effect = true;
    Ok(items(&changed["items"]["data"]).last().cloned().unwrap_or_default())
}

pub(super) fn update_item(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let item = work.find_target("subscription_item")?;
    let mut given = pick(parameters, ITEM_FIELDS);
    given["id"] = item["id"].clone();
    change_item(work, &item["subscription"], given, parameters)?;
    Ok(work.get(&item["id"]))
}

pub(super) fn delete_item(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let item = work.find_target("subscription_item")?;
    change_item(
        work,
        &item["subscription"],
        json!({ "id": item["id"], "deleted": true }),
        parameters,
    )?;
    work.progress.reverses = true;
    Ok(pick(&work.get(&item["id"]), "id object deleted"))
}

pub(super) fn cancel(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let subscription = work.find_target("subscription")?;
    if !subscription["ended_at"].is_null() {
        return Err(Refusal { status: 404, ..Refusal::no_such("subscription", &work.target) });
    }
    let subscription = work.change(&subscription, &pick(parameters, "cancellation_details"));
    // What the customer has paid is not returned.
    let invoices = work.having("invoice", "subscription", &subscription["id"]);
    work.progress.reverses =
        invoices.iter().all(|invoice| work.get(&invoice["charge"])["refunded"] != false);
    Ok(end(work, &subscription))
}

pub(super) fn end(work: &mut Work<'_>, subscription: &Value) -> Value {
    for item in invoice_items::pending_prorations(work, subscription) {
        work.change(&item, &json!({ "deleted": true }));
    }
    let mut status = "canceled";
    if subscription["status"] == "incomplete" {
        status = "incomplete_expired";
        let invoice = work.get(&subscription["latest_invoice"]);
        invoices::mark_void(work, &invoice);
    }
    let fields = json!({
        "status": status, "canceled_at": work.now.unix_s, "ended_at": work.now.unix_s, "cancel_at": null,
        "cancel_at_period_end": false, "cancellation_details": { "reason": "cancellation_requested" },
    });
    work.announce("customer.subscription.deleted", subscription, &fields)
}
