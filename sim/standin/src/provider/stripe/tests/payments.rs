//! Payments, refunds and Checkout, and which of their requests are effects.

use serde_json::json;

use super::*;
use crate::{Basis, Fate, words};

const SESSION: &str = "mode=payment&line_items[0][price]=price_mug&line_items[0][quantity]=2\
    &success_url=http://web/done/{CHECKOUT_SESSION_ID}&cancel_url=http://web/cart&payment_intent_data[metadata][order]=7";

#[test]
fn only_the_confirmation_of_an_intent_is_an_effect() {
    let mut shop = Shop::new();
    let answer = shop.send("POST /v1/payment_intents", "amount=500&currency=USD");
    let intent = content(&answer);
    assert_eq!(
        (&intent["status"], &intent["currency"]),
        (&json!("requires_payment_method"), &json!("usd"))
    );
    let created = answer.write.unwrap();
    assert!(created.has_landed() && !created.is_effect() && created.issued.is_none());
    let confirm = format!("POST /v1/payment_intents/{}/confirm", text(&intent["id"]));
    let unexpected = (400, "payment_intent_unexpected_state".to_owned());
    assert_eq!(shop.error(&confirm, ""), unexpected);
    let confirmed = shop.write(&confirm, "payment_method=pm_card_visa");
    assert!(confirmed.is_effect() && confirmed.basis == Basis::Declared);
    assert_eq!(confirmed.operation, "POST /v1/payment_intents/{id}/confirm");
    assert_eq!(confirmed.issued, words::numbers(text(&intent["id"])).next());
    assert_eq!(shop.error(&confirm, "payment_method=pm_card_visa"), unexpected);
    assert_eq!(shop.events(), "payment_intent.created charge.succeeded payment_intent.succeeded");
}

#[test]
fn a_decline_has_not_landed_but_keeps_its_key_and_its_intent() {
    let mut shop = Shop::new();
    let head = "POST /v1/payment_intents|Idempotency-Key: k";
    let body = PAYMENT.replace("visa", "chargeDeclinedInsufficientFunds");
    let answer = shop.send(head, &body);
    let error = &content(&answer)["error"];
    assert_eq!((answer.response.status, text(&error["decline_code"])), (402, "insufficient_funds"));
    assert_eq!(answer.write.unwrap().fate, Fate::Refused);
    assert_eq!(error["payment_intent"]["status"], "requires_payment_method");
    let events = shop.api.take_events();
    assert_eq!(events[2].kind, "payment_intent.payment_failed");
    assert_eq!(events[2].body["request"]["idempotency_key"], "k");
    assert_eq!(shop.call(&format!("GET /v1/events/{}", events[2].id), ""), events[2].body);
    assert_eq!(shop.send(head, &body).response.body, answer.response.body);
    assert!(matches!(shop.write(head, PAYMENT).fate, Fate::KeyReused(_)));
    assert_eq!(shop.events(), "");
}

#[test]
fn a_card_that_needs_authentication_waits_for_its_owner() {
    let mut shop = Shop::new();
    let body = PAYMENT.replace("visa", "authenticationRequired");
    let absent = shop.error("POST /v1/payment_intents", &format!("{body}&off_session=true"));
    assert_eq!(absent, (402, "authentication_required".into()));
    let intent = shop.call("POST /v1/payment_intents", &body);
    assert_eq!(intent["status"], "requires_action");
    let page = format!("GET {}", text(&intent["next_action"]["redirect_to_url"]["url"]));
    assert_eq!(shop.call(&page, "")["status"], "succeeded");
}

#[test]
fn an_authorization_is_captured_or_released_once() {
    let mut shop = Shop::new();
    let body = format!("{PAYMENT}&capture_method=manual");
    let [first, second] = [(); 2].map(|()| {
        format!("POST /v1/payment_intents/{}", shop.id("POST /v1/payment_intents", &body))
    });
    assert_eq!(shop.error(&format!("{first}/capture"), "amount_to_capture=501").0, 400);
    assert_eq!(
        shop.call(&format!("{first}/capture"), "amount_to_capture=300")["amount_received"],
        300
    );
    assert_eq!(shop.error(&format!("{first}/capture"), "").0, 400);
    assert_eq!(shop.error(&format!("{first}/cancel"), "").0, 400);
    assert!(shop.write(&format!("{second}/cancel"), "").reverses);
}

#[test]
fn only_a_whole_refund_takes_a_payment_back() {
    let mut shop = Shop::new();
    let half =
        format!("payment_intent={}&amount=250", shop.id("POST /v1/payment_intents", PAYMENT));
    assert_eq!(
        shop.error("POST /v1/refunds", &format!("{half}0")),
        (400, "amount_too_large".into())
    );
    for _ in 0..2 {
        let refund = shop.write("POST /v1/refunds", &half);
        assert!(refund.is_effect() && !refund.reverses);
    }
    assert_eq!(shop.error("POST /v1/refunds", &half), (400, "charge_already_refunded".into()));
    let answer = shop.send("POST /v1/payment_intents", PAYMENT);
    let charge = content(&answer)["latest_charge"].clone();
    assert_eq!(words::numbers(text(&charge)).next(), answer.write.unwrap().issued);
    shop.events();
    assert!(shop.write("POST /v1/refunds", &format!("charge={}", text(&charge))).reverses);
    let event = shop.api.take_events().pop().unwrap();
    assert_eq!(
        event.body["data"]["previous_attributes"],
        json!({ "amount_refunded": 0, "refunded": false })
    );
}

#[test]
fn the_buyer_pays_a_session_soon_and_only_once() {
    let mut shop = Shop::new();
    let answer = shop.send("POST /v1/checkout/sessions", SESSION);
    let session = content(&answer);
    assert!(!answer.write.unwrap().is_effect() && session.get("line_items").is_none());
    let path = format!("/v1/checkout/sessions/{}", text(&session["id"]));
    shop.wait(1);
    assert_eq!(shop.events(), "");
    shop.wait(1);
    assert!(shop.events().ends_with("payment_intent.succeeded checkout.session.completed"));
    shop.wait(3);
    assert_eq!(shop.events(), "charge.updated");
    assert_eq!(shop.api.next_change(), None);
    let paid = shop.call(
        &format!("GET {path}?expand[]=payment_intent&expand[]=line_items.data.price.product"),
        "",
    );
    assert_eq!((&paid["payment_status"], &paid["amount_total"]), (&json!("paid"), &json!(2_000)));
    assert_eq!(paid["payment_intent"]["metadata"]["order"], "7");
    assert_eq!(paid["line_items"]["data"][0]["price"]["product"]["id"], "prod_mug");
    let visit = shop.send(&format!("GET {}", text(&session["url"])), "");
    assert_eq!(
        header(&visit, "Location").unwrap(),
        format!("http://web/done/{}", text(&session["id"]))
    );
    assert_eq!(shop.error(&format!("POST {path}/expire"), "").0, 400);
    assert_eq!(shop.events(), "");
}

#[test]
fn a_client_that_opens_a_session_replaces_the_buyer() {
    let mut shop = Shop::new();
    let body = format!("{SESSION}&expires_at={}", shop.now().unix_s + 1_800);
    let [left, declined] = [(); 2]
        .map(|()| format!("GET {}", text(&shop.call("POST /v1/checkout/sessions", &body)["url"])));
    assert_eq!(
        header(&shop.send(&format!("{left}?cancel"), ""), "Location"),
        Some("http://web/cart")
    );
    assert_eq!(shop.error(&format!("{declined}?payment_method=pm_card_chargeDeclined"), "").0, 402);
    shop.wait(60);
    assert!(shop.events().ends_with("payment_intent.payment_failed"));
    assert_eq!(shop.send(&declined, "").response.status, 303);
    shop.wait(1_800);
    assert!(
        shop.events()
            .ends_with("checkout.session.completed charge.updated checkout.session.expired")
    );
}

#[test]
fn the_buyer_cannot_pay_a_session_that_has_reached_no_client() {
    let mut shop = Shop::new();
    let known = shop.id("POST /v1/checkout/sessions", SESSION);
    shop.id("POST /v1/checkout/sessions", SESSION);
    while let Some(due) = shop.api.next_change() {
        shop.time = due;
        shop.api.advance(shop.now(), &|id| id == known && due.as_secs() > 30);
    }
    assert_eq!(shop.events().matches("checkout.session.completed").count(), 1);
}

#[test]
fn a_balance_transaction_follows_an_asynchronous_capture() {
    for (version, more, is_late) in [
        ("2024-04-10", "", true),
        ("2024-04-10", "&capture_method=automatic", false),
        ("2023-10-16", "", false),
    ] {
        let mut shop = Shop::new();
        let intent = shop.call(
            &format!("POST /v1/payment_intents|Stripe-Version: {version}"),
            &format!("{PAYMENT}{more}"),
        );
        let read = format!(
            "GET /v1/charges/{}?expand[]=balance_transaction",
            text(&intent["latest_charge"])
        );
        assert_eq!(shop.call(&read, "")["balance_transaction"].is_null(), is_late);
        shop.wait(3);
        assert_eq!(shop.events().ends_with("charge.updated"), is_late);
        assert_eq!(shop.call(&read, "")["balance_transaction"]["amount"], 500);
    }
}

#[test]
fn a_payment_has_the_fields_of_the_current_api() {
    let mut shop = Shop::of(Definition { provider: Provider::Stripe, ..Definition::default() });
    let intent = shop.call(
        "POST /v1/payment_intents",
        &format!("{PAYMENT}&customer=cus_ann&expand[]=latest_charge"),
    );
    assert!(intent["latest_charge"]["payment_method_details"]["card"].get("wallet").is_some());
    assert!(shop.api.next_change().is_some());
    let refund = shop.call("POST /v1/refunds", &format!("payment_intent={}", text(&intent["id"])));
    assert_eq!(refund["customer"], "cus_ann");
}

#[test]
fn a_second_link_moves_no_money() {
    let mut shop = Shop::new();
    for path in ["account_links", "accounts/acct_seller/login_links", "payment_links"] {
        let answer =
            shop.send(&format!("POST /v1/{path}"), "account=acct_seller&type=account_onboarding");
        assert!(content(&answer)["url"].is_string() || answer.answered.is_fallback);
        let write = answer.write.unwrap();
        assert!(write.has_landed() && !write.is_effect() && write.issued.is_none(), "{path}");
    }
    assert!(shop.call("POST /v1/accounts/acct_seller", "metadata[a]=1")["requirements"]["currently_due"].is_array());
    assert_eq!(shop.events(), "account.updated");
}
