//! Nothing is ignored in silence.

use super::*;
use crate::{List, NoticeKind, Omission};

const UPDATE: &str = "POST /v1/subscriptions/{id}";
const SUBSCRIPTION: &str = "customer=cus_ann&items[0][price]=price_pro";

#[test]
fn an_ignored_parameter_of_a_payment_is_a_blind_spot_and_counts_unless_it_is_known() {
    let mut shop = Shop::new();
    let update = UPDATE.replace("{id}", &shop.id("POST /v1/subscriptions", SUBSCRIPTION));
    for (body, name, is_effect) in [
        ("renew=true", "renew", true),
        ("billing_cycle_anchor[when]=now", "billing_cycle_anchor[when]", true),
        ("billing_cycle_anchor[type]=today", "billing_cycle_anchor[type]=today", true),
        ("discounts[0][coupon]=half", "discounts", false),
        ("default_source=card_a", "default_source", false),
        ("automatic_tax[enabled]=True", "automatic_tax[enabled]=true", false),
        ("payment_behavior=pending_if_incomplete", "payment_behavior=pending_if_incomplete", false),
    ] {
        assert_eq!(shop.write(&update, body).is_effect(), is_effect, "{body}");
        assert_eq!(
            shop.api.take_notices(),
            [NoticeKind::BlindSpot(Omission::Parameter(UPDATE.into())).about(name)]
        );
    }
    let keyed = format!("{update}|Idempotency-Key: k");
    assert!(
        shop.write(&keyed, "renew=true").is_effect()
            && !shop.write(&keyed, "renew=true").is_effect()
    );
    shop.api.take_notices();
    assert!(
        !shop
            .write(&update, "metadata[coupon]=a&automatic_tax[enabled]=false&expand[]=customer")
            .is_effect()
    );
    assert_eq!(shop.api.take_notices(), []);
}

#[test]
fn any_other_omission_is_named() {
    let mut shop = Shop::with_routes([Route::new("POST /v1/charges").unwrap()]);
    for (head, body, name, is_blind_spot) in [
        ("POST /v1/subscriptions", "billing_cycle_anchor=1800000000", "billing_cycle_anchor", true),
        (
            "POST /v1/subscriptions",
            "billing_mode[type]=flexible",
            "billing_mode[type]=flexible",
            true,
        ),
        ("POST /v1/subscriptions", "items[0][tax_rates][0]=txr_a", "items[tax_rates]", true),
        ("POST /v1/invoiceitems/ii_a", "amount=900", "amount", true),
        ("POST /v1/payment_intents", "transfer_data[destination]=acct_a", "transfer_data", true),
        ("POST /v1/transfers/tr_1/reversals", "", "POST /v1/transfers/{id}/reversals", true),
        ("POST /v1/charges", "transfer_data[destination]=acct_a", "transfer_data", false),
        ("GET /v1/invoiceitems?pending=true&customer=cus_ann&limit=3", "", "pending", true),
        (
            "POST /v1/invoices/create_preview",
            "subscription_details[items][0][price]=a",
            "subscription_details",
            true,
        ),
        ("POST /v1/customers", "emial=a", "emial", false),
    ] {
        shop.send(head, body);
        let [notice] = &shop.api.take_notices()[..] else { panic!("one notice for {head} {body}") };
        assert_eq!(
            (&*notice.name, matches!(notice.kind, NoticeKind::BlindSpot(_))),
            (name, is_blind_spot)
        );
    }
}

#[test]
fn a_subscription_to_an_event_that_is_never_sent_is_a_blind_spot() {
    let endpoint = Webhooks::new("http://web/")
        .unwrap()
        .event("*")
        .event("invoice.piad")
        .event("invoice.paid");
    let mut shop = Shop::of(Definition {
        provider: Provider::Stripe,
        webhooks: Some(endpoint),
        ..Definition::default()
    });
    let expected = [
        NoticeKind::BlindSpot(Omission::Event).about("invoice.piad"),
        NoticeKind::Listed(List::Events).about("invoice.paid"),
    ];
    assert_eq!(shop.api.take_notices(), expected);
    shop.call("POST /v1/customers", "");
    assert_eq!(shop.events(), "customer.created");
}

#[test]
fn a_route_removes_the_blind_spot_of_its_own_event_only() {
    let endpoint =
        Webhooks::new("http://web/").unwrap().event("invoice.piad").event("charge.dispute.created");
    let dispute = serde_json::json!({ "type": "charge.dispute.created" });
    let mut shop = Shop::of(Definition {
        provider: Provider::Stripe,
        webhooks: Some(endpoint),
        routes: vec![Route::new("POST /v1/charges").unwrap().webhook(dispute).unwrap()],
        ..Definition::default()
    });
    let expected = [
        NoticeKind::BlindSpot(Omission::Event).about("invoice.piad"),
        NoticeKind::Listed(List::Events).about("charge.dispute.created"),
    ];
    assert_eq!(shop.api.take_notices(), expected);
}

#[test]
fn a_route_makes_a_link_an_effect_only_if_it_says_so() {
    const CREATE: &str = "POST /v1/payment_links";
    let route = || Route::new(CREATE).unwrap();
    for (route, is_effect) in [(route(), false), (route().effect(true), true)] {
        let mut shop = Shop::with_routes([route]);
        assert_eq!(shop.write(CREATE, "metadata[a]=1").is_effect(), is_effect);
        assert_eq!(shop.api.take_notices(), []);
    }
}
