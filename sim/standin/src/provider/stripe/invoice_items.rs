//! Invoice items, and the lines and totals of a draft invoice.

use serde_json::{Value, json};

use super::decimal::Decimal;
use super::prices::{self, Purchase};
use crate::provider::parameters::{first, integer, items, pick, text};
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::verbs;
use crate::provider::work::Work;
use crate::store::merge;

/// Stripe's limit.
const LINES_MAX: usize = 250;

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("invoiceitem", parameters)?;
    let quantity = Decimal::read(parameters, "quantity")?.unwrap_or(1.into());
    fields["quantity"] = quantity.truncated().into();
    fields["quantity_decimal"] = match quantity.whole() {
        Some(whole) => whole.to_string().into(),
        None => parameters["quantity_decimal"].clone(),
    };
    if let Some(unit_amount) = Decimal::read(parameters, "unit_amount")? {
        fields["amount"] = unit_amount.times(quantity).into();
    } else if fields["amount"].is_null() {
        let purchase = Purchase::read(work, parameters, false)?;
        fields["description"] = first([&parameters["description"], &purchase.name(work)]).clone();
        let priced = json!({
            "amount": purchase.unit_amount().times(quantity), "currency": purchase.price["currency"],
            "price": purchase.price, "pricing": purchase.pricing(),
        });
        merge(&mut fields, &priced);
    }
    let item = verbs::insert(work, "invoiceitem", &fields)?;
    if !item["invoice"].is_null() {
        add_lines(work, &item["invoice"], vec![line_of_item(&item)])?;
    }
    Ok(item)
}

pub(super) fn delete(work: &mut Work<'_>, _: &Value) -> Refusable {
    let item = work.find_target("invoiceitem")?;
    let invoice = work.get(&item["invoice"]);
    if invoice["status"].is_string() {
        let mut lines = items(&invoice["lines"]["data"]).to_vec();
        lines.retain(|line| line["invoice_item"] != item["id"]);
        set_lines(work, &invoice, &lines)?;
    }
    verbs::delete(work, "invoiceitem")
}

/// Moves a customer's items that are on no invoice to this one.
pub(super) fn add_pending(work: &mut Work<'_>, invoice: &Value) -> Refusable {
    let mut lines = Vec::new();
    for item in work.having("invoiceitem", "customer", &invoice["customer"]).iter().rev() {
        let is_of_other_subscription = item["proration"] == true
            && !invoice["subscription"].is_null()
            && item["subscription"] != invoice["subscription"];
        if item["invoice"].is_null() && !is_of_other_subscription {
            lines.push(line_of_item(&work.change(item, &json!({ "invoice": invoice["id"] }))));
        }
    }
    add_lines(work, &invoice["id"], lines)
}

/// Keeps a line of a change to a subscription for its next invoice.
pub(super) fn defer(work: &mut Work<'_>, subscription: &Value, line: &Value) -> Refusable {
    let mut fields =
        pick(line, "amount currency description period price pricing quantity subscription");
    let proration = json!({
        "customer": subscription["customer"], "proration": true, "discountable": false,
        "quantity_decimal": line["quantity"].to_string(),
        "parent": { "type": "subscription_details", "subscription_details": pick(line, "subscription subscription_item") },
    });
    merge(&mut fields, &proration);
    verbs::insert(work, "invoiceitem", &fields)
}

/// The prorations of a subscription that are on no invoice, oldest first.
pub(super) fn pending_prorations(work: &Work<'_>, subscription: &Value) -> Vec<Value> {
    let all = work.having("invoiceitem", "subscription", &subscription["id"]).into_iter().rev();
    all.filter(|item| item["proration"] == true && item["invoice"].is_null()).collect()
}

pub(super) fn line_of_item(item: &Value) -> Value {
    let mut line =
        pick(item, "amount currency description metadata period price pricing proration quantity");
    let details = json!({ "invoice_item": item["id"], "proration": item["proration"], "subscription": item["subscription"] });
    line["invoice_item"] = item["id"].clone();
    line["parent"] = json!({
        "type": "invoice_item_details", "invoice_item_details": details, "subscription_item_details": null,
    });
    line
}

/// The fields of a line that is paid once.
pub(super) fn line(work: &mut Work<'_>, purchase: &Purchase) -> Value {
    json!({
        "amount": purchase.amount(), "currency": purchase.price["currency"], "description": purchase.name(work),
        "price": purchase.price, "pricing": purchase.pricing(), "quantity": purchase.quantity,
    })
}

/// The fields of the line for the current period of a subscription's item.
pub(super) fn line_of_period(work: &mut Work<'_>, subscription: &Value, item: &Value) -> Value {
    let mut line = line(work, &Purchase::of_item(item));
    let details = json!({
        "subscription": subscription["id"], "subscription_item": item["id"], "proration": false, "invoice_item": null,
    });
    let fields = json!({
        "type": "subscription", "subscription": subscription["id"], "subscription_item": item["id"],
        "metadata": subscription["metadata"], "plan": item["plan"],
        "period": { "start": item["current_period_start"], "end": item["current_period_end"] },
        "parent": {
            "type": "subscription_item_details", "subscription_item_details": details, "invoice_item_details": null,
        },
    });
    merge(&mut line, &fields);
    if subscription["status"] == "trialing" {
        line["amount"] = 0.into();
    }
    line
}

pub(super) fn add_lines(work: &mut Work<'_>, id: &Value, added: Vec<Value>) -> Refusable {
    let invoice = work.get(id);
    let mut lines = items(&invoice["lines"]["data"]).to_vec();
    let mut count = integer(&invoice["_line_count"]);
    for fields in added {
        count += 1;
        lines.push(numbered(work, text(id), count, fields));
    }
    work.change(&invoice, &json!({ "_line_count": count }));
    set_lines(work, &invoice, &lines)
}

/// A whole line of an invoice.
pub(super) fn numbered(work: &Work<'_>, invoice: &str, count: i64, mut fields: Value) -> Value {
    fields["invoice"] = invoice.into();
    fields["subtotal"] = fields["amount"].clone();
    let suffix = invoice.rsplit('_').next().unwrap_or_default();
    work.blank("line_item", &format!("il_{suffix}n{count}"), &fields)
}

fn set_lines(work: &mut Work<'_>, invoice: &Value, lines: &[Value]) -> Refusable {
    if invoice["status"] != "draft" {
        return Err(Refusal::rejected(
            "invoice_not_editable",
            "Only a draft invoice can be changed.",
        ));
    } else if lines.len() > LINES_MAX {
        return Err(Refusal::rejected("", &format!("An invoice has at most {LINES_MAX} lines.")));
    }
    Ok(work.change(invoice, &totals(lines)))
}

/// The fields of an invoice with these lines.
pub(super) fn totals(lines: &[Value]) -> Value {
    let total = prices::total(lines.iter().map(|line| integer(&line["amount"])));
    let mut fields = json!({
        "lines": { "data": lines }, "subtotal": total, "subtotal_excluding_tax": total, "total": total,
        "total_excluding_tax": total, "amount_due": total.max(0), "amount_remaining": total.max(0),
    });
    if let Some(line) = lines.first() {
        fields["currency"] = line["currency"].clone();
    }
    fields
}
