//! Subscriptions and invoices.

use serde_json::json;

use super::*;

fn subscription(shop: &mut Shop, card: &str, more: &str) -> Answer {
    let customer = shop.customer(card);
    shop.events();
    shop.send(
        "POST /v1/subscriptions",
        &format!("customer={customer}&items[0][price]=price_pro&{more}"),
    )
}

fn path(answer: &Answer) -> String {
    format!("/v1/subscriptions/{}", text(&content(answer)["id"]))
}

#[test]
fn a_subscription_is_paid_at_once_and_never_renews() {
    let mut shop = Shop::new();
    let answer = subscription(&mut shop, "pm_card_visa", "expand[]=latest_invoice");
    let created = content(&answer);
    assert!(answer.write.unwrap().is_effect());
    assert_eq!(created["current_period_end"], 1_767_225_600 + 31 * 86_400);
    assert_eq!(created["current_period_end"], created["items"]["data"][0]["current_period_end"]);
    let invoice = &created["latest_invoice"];
    assert_eq!(
        (&invoice["amount_paid"], &invoice["subscription"]),
        (&json!(1_000), &created["id"])
    );
    assert_eq!(invoice["parent"]["subscription_details"]["subscription"], created["id"]);
    let events = shop.api.take_events();
    assert_eq!(events[0].kind, "customer.subscription.created");
    assert_eq!(events[0].body["data"]["object"]["status"], "active");
    assert!(events.iter().any(|event| event.kind == "invoice.paid"));
    assert_eq!(shop.api.next_change(), None);
}

#[test]
fn an_incomplete_subscription_is_no_effect_but_its_payment_is() {
    let mut shop = Shop::new();
    let more = "payment_behavior=default_incomplete&expand[]=latest_invoice.confirmation_secret";
    let answer = subscription(&mut shop, "pm_card_visa", more);
    let invoice = content(&answer)["latest_invoice"].clone();
    assert!(!answer.write.as_ref().unwrap().is_effect());
    let (intent, _) =
        text(&invoice["confirmation_secret"]["client_secret"]).split_once("_secret").unwrap();
    assert!(
        shop.write(
            &format!("POST /v1/payment_intents/{intent}/confirm"),
            "payment_method=pm_card_visa"
        )
        .is_effect()
    );
    assert_eq!(shop.call(&format!("GET {}", path(&answer)), "")["status"], "active");
    assert_eq!(shop.error(&format!("POST /v1/invoices/{}/pay", text(&invoice["id"])), "").0, 400);

    assert_eq!(
        content(&subscription(&mut shop, "pm_card_chargeCustomerFail", ""))["status"],
        "incomplete"
    );
    assert!(shop.events().ends_with("invoice.payment_failed"));
    let refused = subscription(
        &mut shop,
        "pm_card_chargeCustomerFail",
        "payment_behavior=error_if_incomplete",
    );
    assert_eq!((refused.response.status, shop.events()), (402, String::new()));
}

#[test]
fn an_update_is_an_effect_only_if_it_bills() {
    let mut shop = Shop::new();
    let answer = subscription(&mut shop, "pm_card_visa", "");
    let update = format!("POST {}", path(&answer));
    shop.events();
    for _ in 0..2 {
        assert!(!shop.write(&update, "cancel_at_period_end=true").is_effect());
        shop.wait(5);
    }
    let [event] = &shop.api.take_events()[..] else { panic!("one event") };
    assert_eq!(event.body["data"]["previous_attributes"]["cancel_at_period_end"], false);
    let item = text(&content(&answer)["items"]["data"][0]["id"]).to_owned();
    let seats =
        format!("items[0][id]={item}&items[0][quantity]=3&proration_behavior=always_invoice");
    assert!(shop.write(&update, &seats).is_effect());
    assert!(!shop.write(&update, &seats).is_effect());
    assert_eq!(shop.call("GET /v1/charges?limit=1", "")["data"][0]["amount"], 2_000);
    assert!(shop.write(&update, "add_invoice_items[0][price]=price_fee").is_effect());
    assert_eq!(shop.error(&update, "items[0][price]=price_pro").0, 400);
}

#[test]
fn a_cancellation_takes_back_only_a_subscription_that_has_cost_nothing() {
    let mut shop = Shop::new();
    let trial = subscription(&mut shop, "pm_card_visa", "trial_period_days=14");
    assert!(trial.write.as_ref().unwrap().is_effect());
    assert!(shop.write(&format!("DELETE {}", path(&trial)), "").reverses);
    assert_eq!(shop.error(&format!("DELETE {}", path(&trial)), "").0, 404);
    assert_eq!(shop.call("GET /v1/subscriptions", "")["data"], json!([]));
    assert_eq!(shop.call("GET /v1/subscriptions?status=all", "")["data"][0]["status"], "canceled");
    let paid = subscription(&mut shop, "pm_card_visa", "expand[]=latest_invoice");
    assert!(!shop.write(&format!("DELETE {}", path(&paid)), "").reverses);
    let refund = format!("charge={}", text(&content(&paid)["latest_invoice"]["charge"]));
    assert!(shop.write("POST /v1/refunds", &refund).reverses);
}

#[test]
fn checkout_subscribes_a_new_customer_as_the_version_does() {
    for (version, updates) in [("2024-06-20", 1), ("2025-03-31.basil", 0)] {
        let mut shop = Shop::new();
        let body =
            "mode=subscription&line_items[0][price]=price_pro&subscription_data[metadata][team]=7";
        let session =
            shop.call(&format!("POST /v1/checkout/sessions|Stripe-Version: {version}"), body);
        let paid = shop.call(
            &format!("GET {}?expand[]=subscription&expand[]=customer", text(&session["url"])),
            "",
        );
        assert_eq!(
            (&paid["subscription"]["status"], &paid["subscription"]["metadata"]["team"]),
            (&json!("active"), &json!("7"))
        );
        assert_eq!(paid["customer"]["email"], "buyer@example.com");
        assert_eq!(shop.events().matches("customer.subscription.updated").count(), updates);
    }
}

#[test]
fn an_invoice_collects_its_items_and_may_advance_by_itself() {
    let mut shop = Shop::new();
    let customer = shop.customer("pm_card_visa");
    assert!(
        shop.write(
            "POST /v1/invoiceitems",
            &format!("customer={customer}&amount=700&currency=eur")
        )
        .is_effect()
    );
    let body =
        format!("customer={customer}&auto_advance=true&pending_invoice_items_behavior=include");
    let invoice = shop.id("POST /v1/invoices", &body);
    shop.wait(3_600);
    let paid = shop.call(&format!("GET /v1/invoices/{invoice}"), "");
    assert_eq!((&paid["amount_paid"], &paid["currency"]), (&json!(700), &json!("eur")));
}

#[test]
fn each_restart_of_a_period_is_billed_in_either_spelling() {
    for anchor in ["billing_cycle_anchor", "billing_cycle_anchor[type]"] {
        let mut shop = Shop::new();
        let update = format!("POST {}", path(&subscription(&mut shop, "pm_card_visa", "")));
        assert!(shop.write(&update, &format!("proration_behavior=none&{anchor}=now")).is_effect());
        assert!(!shop.write(&update, &format!("{anchor}=unchanged")).is_effect());
        assert_eq!(shop.charges(), [1_000, 1_000]);
        assert_eq!(shop.api.take_notices(), []);
    }
}

fn three_seats(subscription: &Answer) -> String {
    format!(
        "items[0][id]={}&items[0][quantity]=3",
        text(&content(subscription)["items"]["data"][0]["id"])
    )
}

#[test]
fn a_free_subscription_is_charged_as_soon_as_it_costs() {
    for (version, blind_spot_count) in [("2025-03-31.basil", 0), ("2026-12-16.endive", 1)] {
        let mut shop = Shop::new();
        shop.call(&format!("GET /v1/account|Stripe-Version: {version}"), "");
        let free = subscription(&mut shop, "pm_card_visa", "items[0][quantity]=0");
        for is_effect in [true, false] {
            assert_eq!(
                shop.write(&format!("POST {}", path(&free)), &three_seats(&free)).is_effect(),
                is_effect
            );
        }
        assert_eq!(shop.charges(), [3_000]);
        assert_eq!(shop.api.take_notices().len(), blind_spot_count);
    }
}

#[test]
fn an_upgrade_is_prorated_once_on_the_next_invoice() {
    for (more, due) in [("", 2_000), ("&proration_behavior=none", 0)] {
        let mut shop = Shop::new();
        let answer = subscription(&mut shop, "pm_card_visa", "");
        let upgrade = three_seats(&answer) + more;
        let downgrade = upgrade.replace("[quantity]=3", "[quantity]=1");
        for change in [&upgrade, &downgrade, &upgrade, &upgrade] {
            assert!(!shop.write(&format!("POST {}", path(&answer)), change).is_effect());
        }
        let created = content(&answer);
        let owner = format!(
            "customer={}&subscription={}",
            text(&created["customer"]),
            text(&created["id"])
        );
        assert_eq!(shop.call("POST /v1/invoices/create_preview", &owner)["total"], 3_000 + due);
        assert_eq!(shop.call("POST /v1/invoices", &owner)["amount_due"], due);
        assert_eq!(shop.charges(), [1_000]);
    }
}

#[test]
fn a_decimal_amount_is_rounded_after_its_multiplication() {
    const CREATE: &str = "POST /v1/invoiceitems";
    let mut shop = Shop::new();
    let item = |amount: &str| format!("customer=cus_ann&unit_amount_decimal={amount}");
    for (given, amount) in [
        ("1250.00", 1_250),
        ("1000&quantity_decimal=2.5", 2_500),
        ("0.05&quantity=30", 2),
        ("-0.4&quantity=4", -2),
    ] {
        assert_eq!(shop.call(CREATE, &item(given))["amount"], amount, "{given}");
    }
    for wrong in ["1,5", "1.-5", ".", "0.0000000000001"] {
        assert_eq!(shop.error(CREATE, &item(wrong)).0, 400, "{wrong}");
    }
}

#[test]
fn a_further_item_is_an_effect_without_a_proration() {
    for (terms, more) in [("", "&proration_behavior=none"), ("trial_period_days=7", "")] {
        let mut shop = Shop::new();
        let update = format!("POST {}", path(&subscription(&mut shop, "pm_card_visa", terms)));
        assert!(shop.write(&update, &format!("items[0][price]=price_extra{more}")).is_effect());
        assert!(!shop.write(&update, &format!("metadata[a]=1{more}")).is_effect());
    }
}
