//! Test cards, and the payment methods, tokens and sources that are made from them.

use serde_json::{Value, json};

use crate::provider::parameters::{self, first, text};
use crate::provider::refusal::{Refusable, Refusal, Stage};
use crate::provider::work::Work;
use crate::store::merge;
use crate::words::is_among;

/// The `code`, the `decline_code` and the message of a card's error.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Decline(
    pub(super) &'static str,
    pub(super) &'static str,
    pub(super) &'static str,
);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Conduct {
    Pays,
    Declines(Decline),
    /// It can be attached to a customer, but not charged.
    DeclinesCharges,
    Authenticates,
    /// It needs authentication until it has been set up.
    AuthenticatesOnce,
}

const DECLINED: &str = "Your card was declined.";
pub(super) const GENERIC: Decline = Decline("card_declined", "generic_decline", DECLINED);
pub(super) const UNAUTHENTICATED: Decline = Decline(
    "authentication_required",
    "authentication_required",
    "Your card was declined. This transaction requires authentication.",
);

const fn declines(code: &'static str, reason: &'static str, message: &'static str) -> Conduct {
    Conduct::Declines(Decline(code, reason, message))
}

/// The names after `pm_card_` or `tok_`, the number, the brand and the conduct. Any other card is the first.
const CARDS: [(&str, &str, &str, Conduct); 17] = [
    ("visa", "4242424242424242", "Visa", Conduct::Pays),
    ("debit", "4000056655665556", "Visa", Conduct::Pays),
    ("mastercard", "5555555555554444", "MasterCard", Conduct::Pays),
    ("amex", "378282246310005", "American Express", Conduct::Pays),
    ("discover", "6011111111111117", "Discover", Conduct::Pays),
    ("chargeDeclined", "4000000000000002", "Visa", Conduct::Declines(GENERIC)),
    (
        "chargeDeclinedInsufficientFunds",
        "4000000000009995",
        "Visa",
        declines("card_declined", "insufficient_funds", "Your card has insufficient funds."),
    ),
    (
        "chargeDeclinedLostCard",
        "4000000000009987",
        "Visa",
        declines("card_declined", "lost_card", DECLINED),
    ),
    (
        "chargeDeclinedStolenCard",
        "4000000000009979",
        "Visa",
        declines("card_declined", "stolen_card", DECLINED),
    ),
    (
        "chargeDeclinedFraudulent radarBlock",
        "4100000000000019",
        "Visa",
        declines("card_declined", "fraudulent", DECLINED),
    ),
    (
        "chargeDeclinedExpiredCard",
        "4000000000000069",
        "Visa",
        declines("expired_card", "expired_card", "Your card has expired."),
    ),
    (
        "chargeDeclinedIncorrectCvc",
        "4000000000000127",
        "Visa",
        declines("incorrect_cvc", "incorrect_cvc", "Your card's security code is incorrect."),
    ),
    (
        "chargeDeclinedProcessingError",
        "4000000000000119",
        "Visa",
        declines(
            "processing_error",
            "processing_error",
            "An error occurred while processing your card.",
        ),
    ),
    ("chargeCustomerFail", "4000000000000341", "Visa", Conduct::DeclinesCharges),
    ("authenticationRequired", "4000002760003184", "Visa", Conduct::Authenticates),
    (
        "threeDSecure2Required threeDSecureRequired",
        "4000000000003220",
        "Visa",
        Conduct::Authenticates,
    ),
    ("authenticationRequiredOnSetup", "4000002500003155", "Visa", Conduct::AuthenticatesOnce),
];

/// The place in [`CARDS`] of a test value such as `pm_card_visa`.
fn place_of(value: &str) -> Option<usize> {
    let name = value.strip_prefix("pm_card_").or(value.strip_prefix("tok_"))?;
    let name = name.strip_prefix("visa_").unwrap_or(name);
    let place = CARDS.iter().position(|(names, ..)| is_among(name, names));
    // A reason that is not listed must not turn a decline into a payment.
    let declined = CARDS.iter().position(|card| card.3 == Conduct::Declines(GENERIC));
    place.or(if name.contains("Declined") { declined } else { Some(0) })
}

fn place_in(object: &Value) -> usize {
    object["_card"].as_u64().and_then(|place| usize::try_from(place).ok()).unwrap_or(0)
}

pub(super) fn conduct(method: &Value) -> Conduct {
    match CARDS.get(place_in(method)).map_or(Conduct::Pays, |card| card.3) {
        Conduct::AuthenticatesOnce if method["_is_set_up"] == true => Conduct::Pays,
        conduct => conduct,
    }
}

pub(super) fn refusal(Decline(code, reason, message): Decline) -> Refusal {
    let error =
        json!({ "type": "card_error", "code": code, "decline_code": reason, "message": message });
    Refusal { status: 402, stage: Stage::Attempted, error }
}

/// What a charge shows of a payment method or a source.
pub(super) fn details(method: &Value) -> Value {
    let mut card = parameters::pick(
        first([&method["card"], method]),
        "exp_month exp_year fingerprint funding last4 country",
    );
    card["brand"] = short_brand(place_in(method)).into();
    json!({ "type": "card", "card": card })
}

fn short_brand(place: usize) -> String {
    CARDS
        .get(place)
        .map_or("Visa", |card| card.2)
        .replace("American Express", "amex")
        .to_lowercase()
}

/// The place and the fields of the card that a parameter `card` describes.
fn read(work: &mut Work<'_>, card: &Value) -> Refusable<(usize, Value)> {
    let token = work.get(&card["token"]);
    let mut number = text(&card["number"]).replace(' ', "");
    let place = if token["object"] == "token" {
        if token["used"] == true {
            return Err(Refusal::rejected("token_already_used", "A token can be used only once."));
        }
        work.change(&token, &json!({ "used": true }));
        place_in(&token)
    } else if card["token"].is_null() {
        CARDS.iter().position(|own| own.1 == number).unwrap_or(0)
    } else {
        let token = text(&card["token"]);
        place_of(token).ok_or_else(|| Refusal::no_such("token", token))?
    };
    if number.is_empty() {
        number = CARDS[place].1.into();
    }
    let last4: String = number.chars().skip(number.chars().count().saturating_sub(4)).collect();
    let fields = json!({
        "exp_month": card["exp_month"].as_i64().unwrap_or(12),
        "exp_year": card["exp_year"].as_i64().unwrap_or(2044),
        "fingerprint": format!("card{last4}"),
        "last4": last4,
    });
    Ok((place, fields))
}

pub(super) fn create_method(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("payment_method", parameters)?;
    let (place, mut card) = read(work, &parameters["card"])?;
    card["brand"] = short_brand(place).into();
    card["display_brand"] = CARDS[place].2.to_lowercase().replace(' ', "_").into();
    merge(&mut fields, &json!({ "card": card, "_card": place }));
    Ok(work.create("payment_method", &fields))
}

/// The payment method or the source with this id. A test value makes a new one each time.
pub(super) fn method(work: &mut Work<'_>, id: &Value) -> Refusable {
    let stored = work.get(id);
    if stored["object"] == "card" {
        Ok(stored)
    } else if place_of(text(id)).is_some() {
        create_method(work, &json!({ "card": { "token": id } }))
    } else {
        work.find("payment_method", id)
    }
}

/// The payment method that a request names or describes, if any.
pub(super) fn given(work: &mut Work<'_>, parameters: &Value) -> Refusable<Option<Value>> {
    let id = first([&parameters["payment_method"], &parameters["source"]]);
    if !id.is_null() {
        method(work, id).map(Some)
    } else if parameters["payment_method_data"].is_object() {
        create_method(work, &parameters["payment_method_data"]).map(Some)
    } else if parameters["confirmation_token"].is_null() {
        Ok(None)
    } else {
        create_method(work, &json!({})).map(Some)
    }
}

/// The id of a customer's payment method. A test value means the one that was attached with it, if there is one.
pub(super) fn attached(work: &mut Work<'_>, id: &Value, customer: &Value) -> Refusable {
    if id.is_null() {
        return Ok(Value::Null);
    }
    let place = place_of(text(id));
    let mut own = work.having("payment_method", "customer", customer).into_iter();
    if let Some(method) = own.find(|method| place == Some(place_in(method))) {
        return Ok(method["id"].clone());
    }
    let method = method(work, id)?;
    Ok(attach(work, &method, customer)?["id"].clone())
}

pub(super) fn attach(work: &mut Work<'_>, method: &Value, customer: &Value) -> Refusable {
    if method["customer"] == *customer {
        return Ok(method.clone());
    }
    // Tests give one made-up id to several customers.
    if !method["customer"].is_null() && method["_is_presumed"] != true {
        return Err(Refusal::rejected("", "The payment method is already attached to a customer."));
    }
    if method["_is_detached"] == true {
        return Err(Refusal::rejected(
            "",
            "A payment method cannot be used after it was detached.",
        ));
    }
    if let Conduct::Declines(decline) = conduct(method) {
        return Err(Refusal { stage: Stage::Rejected, ..refusal(decline) });
    }
    let event = if method["object"] == "card" {
        "customer.source.created"
    } else {
        "payment_method.attached"
    };
    Ok(work.announce(event, method, &json!({ "customer": customer })))
}

pub(super) fn retrieve_method(work: &mut Work<'_>, _: &Value) -> Refusable {
    if place_of(&work.target).is_some() {
        return method(work, &work.target.clone().into());
    }
    work.find_target("payment_method")
}

pub(super) fn attach_method(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    parameters::require(parameters, "customer")?;
    let method = retrieve_method(work, parameters)?;
    attach(work, &method, &parameters["customer"])
}

pub(super) fn detach_method(work: &mut Work<'_>, _: &Value) -> Refusable {
    let method = work.find_target("payment_method")?;
    let is_presumed_attached = method["_is_presumed"] == true && method["_is_detached"] != true;
    if method["customer"].is_null() && !is_presumed_attached {
        return Err(Refusal::rejected("", "The payment method is not attached to a customer."));
    }
    let customer = work.get(&method["customer"]);
    if customer["invoice_settings"]["default_payment_method"] == method["id"] {
        work.update(&customer, &json!({ "invoice_settings": { "default_payment_method": null } }));
    }
    let detached = work.change(&method, &json!({ "customer": null, "_is_detached": true }));
    work.emit_change("payment_method.detached", &method);
    Ok(detached)
}

/// A card in the form that preceded payment methods.
pub(super) fn source(work: &mut Work<'_>, given: &Value) -> Refusable {
    let stored = work.get(given);
    if stored["object"] == "card" {
        return Ok(stored);
    }
    let card = if given.is_object() { given.clone() } else { json!({ "token": given }) };
    let (place, mut fields) = read(work, &card)?;
    merge(&mut fields, &json!({ "brand": CARDS[place].2, "_card": place }));
    Ok(work.create("card", &fields))
}

pub(super) fn create_source(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    parameters::require(parameters, "source")?;
    let card = source(work, &parameters["source"])?;
    let card = attach(work, &card, &parameters["customer"])?;
    let customer = work.get(&parameters["customer"]);
    if customer["default_source"].is_null() {
        work.update(&customer, &json!({ "default_source": card["id"] }));
    }
    Ok(card)
}

pub(super) fn create_token(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let card = source(work, &parameters["card"])?;
    let fields = json!({ "card": work.catalog.view(&card), "_card": card["_card"] });
    Ok(work.create("token", &fields))
}
