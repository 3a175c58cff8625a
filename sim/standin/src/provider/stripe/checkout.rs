//! Checkout, and the buyer who completes its sessions.
//!
//! No API call completes a session. So the buyer pays each one shortly after its creation, or as soon as a client
//! opens its `url`. Equal sessions are all paid, because any rule that chose among them would depend on timing, and a
//! run would differ from its references.

use std::time::Duration;

use serde_json::{Value, json};

use super::cards::{self, Conduct};
use super::charges::{self, Owner};
use super::invoices::{self, DAY_S};
use super::prices::{self, Purchase};
use super::{invoice_items, setups, subscriptions};
use crate::provider::parameters::{self, first, integer, items, pick, text};
use crate::provider::refusal::{Refusable, Refusal, Stage};
use crate::provider::work::Work;
use crate::provider::{listing, verbs};
use crate::store::merge;

const KIND: &str = "checkout.session";

const BUYER_DELAY: Duration = Duration::from_secs(2);
const BUYER_EMAIL: &str = "buyer@example.com";
const BUYER_NAME: &str = "Test Buyer";
const BUYER_PHONE: &str = "+14155550100";

/// A later expiry could fall on either side of the end of a run.
const EXPIRY_S_MAX: u64 = 12 * 3_600;

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields(KIND, parameters)?;
    let id = work.new_id(KIND);
    let mode = text(&parameters["mode"]);
    match mode {
        "payment" | "subscription" => merge(&mut fields, &cart(work, &id, parameters)?),
        "setup" => {
            let mut setup = pick(&parameters["setup_intent_data"], "description metadata");
            setup["customer"] = parameters["customer"].clone();
            fields["setup_intent"] = setups::create(work, &setup)?["id"].clone();
            fields["payment_status"] = "no_payment_required".into();
        }
        _ => {
            return Err(Refusal::invalid(
                "",
                "mode",
                "Invalid mode: expected payment, setup or subscription.",
            ));
        }
    }
    if !parameters["customer"].is_null() && !parameters["customer_email"].is_null() {
        return Err(Refusal::invalid(
            "",
            "customer",
            "Only one of customer and customer_email may be given.",
        ));
    }
    if parameters["customer"].is_null() && parameters["customer_creation"].is_null() {
        fields["customer_creation"] =
            if mode == "subscription" { "always" } else { "if_required" }.into();
    }
    if parameters["ui_mode"].as_str().is_some_and(|mode| !mode.starts_with("hosted")) {
        merge(&mut fields, &json!({ "url": null, "client_secret": format!("{id}_secret_dummy") }));
    }
    let expires_at = parameters["expires_at"].as_i64().unwrap_or(work.now.unix_s + DAY_S);
    fields["expires_at"] = expires_at.into();
    fields["_request"] = pick(parameters, "payment_intent_data subscription_data");
    merge(&mut fields, &pick(parameters, "shipping_address_collection"));
    work.progress.invites_payment = mode != "setup";
    let session = work.create_as(KIND, &id, &fields);
    work.invite("pay_session", &session, BUYER_DELAY);
    Ok(session)
}

/// The fields of a session that follow from its line items.
fn cart(work: &mut Work<'_>, id: &str, parameters: &Value) -> Refusable {
    parameters::require(parameters, "line_items")?;
    let recurs = parameters["mode"] == "subscription";
    let mut purchases = Vec::new();
    for item in items(&parameters["line_items"]) {
        purchases.push(Purchase::read(work, item, recurs)?);
    }
    if purchases.iter().any(Purchase::recurs) != recurs {
        let message = "A session has a recurring price if, and only if, its mode is subscription.";
        return Err(Refusal::invalid("", "line_items", message));
    }
    let has_trial = subscriptions::trial_end_s(work, &parameters["subscription_data"])?.is_some();
    let mut lines = Vec::new();
    for ((count, purchase), item) in (1..).zip(&purchases).zip(items(&parameters["line_items"])) {
        let amount = if has_trial && purchase.recurs() { 0 } else { purchase.amount() };
        let mut fields = json!({
            "amount_subtotal": amount, "amount_total": amount, "currency": purchase.price["currency"],
            "description": purchase.name(work), "price": purchase.price, "quantity": purchase.quantity,
        });
        fields["metadata"] = item["metadata"].clone();
        let line_id = format!("{}n{count}", id.replace("cs_test", "li"));
        lines.push(work.blank("item", &line_id, &fields));
    }
    let total = prices::total(lines.iter().map(|line| integer(&line["amount_total"])));
    if total != 0 {
        charges::check_amount(&total.into())?;
    }
    Ok(json!({
        "amount_subtotal": total, "amount_total": total, "currency": lines.first().map(|line| &line["currency"]),
        "line_items": listing::whole(&format!("/v1/checkout/sessions/{id}/line_items"), &lines),
    }))
}

/// The buyer pays, unless a client has played that part.
pub(super) fn pay_unprompted(work: &mut Work<'_>, _: &Value) -> Refusable {
    let session = work.find_target(KIND)?;
    if session["status"] != "open" || session["_is_visited"] == true {
        return Ok(session);
    }
    complete(work, &session, &Value::Null)
}

/// The session's page. The buyer pays with `payment_method`, or leaves if the query has `cancel`.
pub(super) fn visit(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut session = work.find_target(KIND)?;
    if session["status"] == "expired" {
        return Err(Refusal { status: 410, ..Refusal::rejected("", "This session has expired.") });
    }
    if session["status"] == "open" {
        let left_s = u64::try_from(integer(&session["expires_at"]) - work.now.unix_s).unwrap_or(0);
        let leaves = parameters.get("cancel").is_some();
        if left_s <= EXPIRY_S_MAX && (leaves || !parameters["payment_method"].is_null()) {
            work.schedule("expire_session", &session, Duration::from_secs(left_s));
        }
        session = work.change(&session, &json!({ "_is_visited": true }));
        if leaves {
            return Ok(leave(&session, &session["cancel_url"]));
        }
        session = complete(work, &session, &parameters["payment_method"])?;
        let completion = work.progress.events.last();
        work.progress.awaited_event = completion.map(|event| text(&event["id"]).into());
    }
    Ok(leave(&session, first([&session["success_url"], &session["return_url"]])))
}

/// The address to which the page leads, or else the session.
fn leave(session: &Value, url: &Value) -> Value {
    let Some(url) = url.as_str() else { return session.clone() };
    let id = text(&session["id"]);
    url.replace("{CHECKOUT_SESSION_ID}", id).replace("%7BCHECKOUT_SESSION_ID%7D", id).into()
}

pub(super) fn expire(work: &mut Work<'_>, _: &Value) -> Refusable {
    let session = work.find_target(KIND)?;
    if session["status"] != "open" {
        return Ok(session);
    }
    Ok(work.announce(
        "checkout.session.expired",
        &session,
        &json!({ "status": "expired", "url": null }),
    ))
}

/// Pays with a test value, or else with a card that works.
fn complete(work: &mut Work<'_>, session: &Value, card: &Value) -> Refusable {
    work.continue_from(session);
    let known = work.get(&session["customer"]);
    let email = first([&known["email"], &session["customer_email"], &BUYER_EMAIL.into()]).clone();
    let buyer = json!({ "email": email, "name": first([&known["name"], &BUYER_NAME.into()]) });
    let method = cards::method(work, first([card, &"pm_card_visa".into()]))?;
    let method = work.change(&method, &json!({ "billing_details": buyer }));
    let decline = match cards::conduct(&method) {
        Conduct::Declines(decline) => Some(decline),
        Conduct::DeclinesCharges if integer(&session["amount_total"]) > 0 => Some(cards::GENERIC),
        _ => None,
    };
    if let Some(decline) = decline.filter(|_| session["mode"] == "subscription") {
        return Err(cards::refusal(decline));
    }
    let needs_customer =
        session["customer_creation"] == "always" || session["invoice_creation"]["enabled"] == true;
    let mut session = session.clone();
    if known.is_null() && needs_customer && decline.is_none() {
        let customer = verbs::insert(work, "customer", &buyer)?;
        session = work.change(&session, &json!({ "customer": customer["id"] }));
    }
    if let Some(shipping) = shipping_details(&session, &buyer) {
        let collected = json!({ "shipping_details": shipping, "collected_information": { "shipping_details": shipping } });
        session = work.change(&session, &collected);
    }
    let mut fields = match text(&session["mode"]) {
        "payment" => pay_once(work, &session, &method)?,
        "subscription" => subscribe(work, &session, &method)?,
        _ => {
            let setup = work.get(&session["setup_intent"]);
            if setup["status"] == "canceled" {
                return Err(Refusal::rejected(
                    "",
                    "The setup intent of this session was canceled.",
                ));
            }
            let setup = work.change(
                &setup,
                &json!({ "customer": session["customer"], "payment_method": method["id"] }),
            );
            setups::attempt(work, &setup, Owner::Present)?;
            json!({})
        }
    };
    let address = json!({ "city": null, "country": "US", "line1": null, "line2": null, "postal_code": "94107", "state": null });
    let mut details =
        json!({ "address": address, "phone": known["phone"], "tax_exempt": "none", "tax_ids": [] });
    merge(&mut details, &buyer);
    if session["phone_number_collection"]["enabled"] == true {
        details["phone"] = first([&known["phone"], &BUYER_PHONE.into()]).clone();
    }
    if work.progress.is_effect {
        work.ledger.payments.push(format!("{}/{}", work.kind(KIND).path, text(&session["id"])));
    }
    merge(&mut fields, &json!({ "status": "complete", "url": null, "customer_details": details }));
    Ok(work.announce("checkout.session.completed", &session, &fields))
}

/// The buyer lives in the first country to which a session ships.
fn shipping_details(session: &Value, buyer: &Value) -> Option<Value> {
    let country = items(&session["shipping_address_collection"]["allowed_countries"]).first()?;
    let address = json!({
        "city": "San Francisco", "country": country, "line1": "1 Test Street", "line2": null, "postal_code": "94107",
        "state": "CA",
    });
    Some(json!({ "name": buyer["name"], "address": address }))
}

fn purchases(session: &Value) -> impl Iterator<Item = Purchase> {
    items(&session["line_items"]["data"]).iter().map(Purchase::of_item)
}

/// Returns the fields of the paid session.
fn pay_once(work: &mut Work<'_>, session: &Value, method: &Value) -> Refusable {
    if session["amount_total"] == 0 {
        return Ok(json!({ "payment_status": "no_payment_required" }));
    }
    let mut intent = work.get(&session["payment_intent"]);
    if intent.is_null() {
        let mut fields =
            work.changed_fields("payment_intent", &session["_request"]["payment_intent_data"])?;
        merge(
            &mut fields,
            &json!({ "amount": session["amount_total"], "currency": session["currency"] }),
        );
        fields["shipping"] = first([&session["shipping_details"], &fields["shipping"]]).clone();
        intent = charges::open_intent(work, &fields)?;
        work.change(session, &json!({ "payment_intent": intent["id"] }));
    } else if intent["status"] != "requires_payment_method" {
        return Err(Refusal::rejected(
            "",
            "The payment intent of this session was completed elsewhere.",
        ));
    }
    let intent = work.change(&intent, &pick(session, "customer"));
    let intent = charges::attempt(work, &intent, method, Owner::Present)?;
    if intent["status"] != "succeeded" {
        return Ok(json!({}));
    }
    let mut fields = json!({ "payment_status": "paid" });
    if session["invoice_creation"]["enabled"] == true {
        let mut invoice =
            pick(&session["invoice_creation"]["invoice_data"], "description footer metadata");
        invoice["customer"] = session["customer"].clone();
        let lines =
            purchases(session).map(|purchase| invoice_items::line(work, &purchase)).collect();
        let invoice = invoices::draft(work, &invoice, lines, false)?;
        fields["invoice"] = invoices::finalize_paid(work, &invoice, &intent)["id"].clone();
    }
    Ok(fields)
}

/// Returns the fields of the paid session.
fn subscribe(work: &mut Work<'_>, session: &Value, method: &Value) -> Refusable {
    let mut parameters = pick(
        &session["_request"]["subscription_data"],
        "billing_mode description metadata transfer_data trial_end trial_period_days trial_settings",
    );
    parameters["customer"] = work.find("customer", &session["customer"])?["id"].clone();
    if session["amount_total"] != 0 || session["payment_method_collection"] != "if_required" {
        parameters["default_payment_method"] = method["id"].clone();
    }
    let (recurring, single): (Vec<_>, Vec<_>) = purchases(session).partition(Purchase::recurs);
    let recurring: Vec<_> = recurring.into_iter().map(|purchase| (purchase, Value::Null)).collect();
    let lines = single.iter().map(|purchase| invoice_items::line(work, purchase)).collect();
    let subscription = subscriptions::start(work, &parameters, &recurring, lines, Owner::Present)?;
    if subscription["status"] == "incomplete" {
        return Err(Refusal { stage: Stage::Rejected, ..cards::refusal(cards::GENERIC) });
    }
    Ok(json!({
        "payment_status": "paid", "subscription": subscription["id"], "invoice": subscription["latest_invoice"],
    }))
}
