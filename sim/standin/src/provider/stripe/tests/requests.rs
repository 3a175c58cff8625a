//! What all endpoints share: types, lists, searches, accounts, keys, routes and bad input.

use serde_json::json;

use super::super::{CATALOG, hook};
use super::*;
use crate::words::is_among;
use crate::{Fate, Role};

fn names(list: &Value) -> String {
    list["data"].as_array().unwrap().iter().map(|item| text(&item["name"])).collect()
}

#[test]
fn each_endpoint_names_a_verb_or_a_hook() {
    for endpoint in &CATALOG.endpoints {
        let is_verb =
            is_among(&endpoint.does, "create retrieve update delete list search move part");
        assert!(is_verb != hook(&endpoint.does).is_some(), "{}", endpoint.request);
        assert_eq!(
            CATALOG.endpoints.iter().filter(|other| other.request == endpoint.request).count(),
            1
        );
    }
}

#[test]
fn fields_have_their_types_and_an_empty_one_is_unset() {
    let mut shop = Shop::new();
    let body =
        "name=7&address[postal_code]=94107&balance=5000000000&metadata[0]=true&metadata[1]=x";
    let customer = shop.call("POST /v1/customers", body);
    assert_eq!(
        (&customer["name"], &customer["address"]["postal_code"]),
        (&json!("7"), &json!("94107"))
    );
    assert_eq!(customer["balance"], 5_000_000_000_i64);
    let changed =
        shop.call(&format!("POST /v1/customers/{}", text(&customer["id"])), "name=&metadata[1]=");
    assert_eq!((&changed["name"], &changed["metadata"]), (&Value::Null, &json!({ "0": "true" })));
    let head = "POST /v1/payment_intents|Idempotency-Key: k";
    assert_eq!(
        shop.error(head, "amount=5.5&currency=usd"),
        (400, "parameter_invalid_integer".into())
    );
    assert!(shop.write(head, PAYMENT).is_effect());
}

#[test]
fn a_list_starts_with_the_newest_object_and_has_pages() {
    let mut shop = Shop::new();
    let ids = ["a", "b", "c"]
        .map(|name| shop.id("POST /v1/customers", &format!("name={name}&email={name}@x")));
    let page = shop.call("GET /v1/customers?limit=2", "");
    assert_eq!((names(&page), &page["has_more"]), ("cb".into(), &json!(true)));
    assert_eq!(names(&shop.call("GET /v1/customers?email=b@x", "")), "b");
    assert_eq!(names(&shop.call(&format!("GET /v1/customers?ending_before={}", ids[0]), "")), "cb");
    shop.call(&format!("DELETE /v1/customers/{}", ids[1]), "");
    assert_eq!(names(&shop.call(&format!("GET /v1/customers?starting_after={}", ids[1]), "")), "a");
    assert_eq!(shop.call(&format!("GET /v1/customers/{}", ids[1]), "")["deleted"], true);
    assert_eq!(names(&shop.call("GET /v1/customers?created[lt]=5", "")), "");
    assert_eq!(names(&shop.call("GET /v1/customers|Stripe-Account: acct_1", "")), "");
}

#[test]
fn a_search_lags_by_almost_a_minute() {
    let mut shop = Shop::new();
    let id = shop.id("POST /v1/customers", "name=a&metadata[order]=7 x");
    let search = "GET /v1/customers/search?query=metadata['order']:'7 x' AND -name:\"z\" created>5";
    shop.wait(30);
    assert_eq!(names(&shop.call(search, "")), "");
    shop.wait(30);
    shop.call(&format!("POST /v1/customers/{id}"), "name=z");
    assert_eq!(names(&shop.call(search, "")), "z");
    shop.wait(60);
    assert_eq!(names(&shop.call(search, "")), "");
    assert_eq!(shop.error("GET /v1/customers/search?query=name:'a", "").0, 400);
}

#[test]
fn a_saved_500_hides_a_write_and_is_replayed() {
    let mut shop = Shop::new();
    shop.api.fail_next_write(SocketAddr::from(PEER).ip());
    shop.call("GET /v1/charges", "");
    for fate in [Fate::Landed, Fate::Replayed] {
        let answer = shop.send("POST /v1/payment_intents|Idempotency-Key: k", PAYMENT);
        assert_eq!(
            (answer.response.status, header(&answer, "Stripe-Should-Retry")),
            (500, Some("false"))
        );
        assert_eq!(answer.write.unwrap().fate, fate);
    }
    assert_eq!(shop.events().matches("payment_intent.succeeded").count(), 1);
    shop.call("POST /v1/payment_intents", PAYMENT);
}

#[test]
fn a_route_replaces_only_what_it_sets() {
    let customers = Route::new("POST /v1/customers").unwrap().effect(true).event("joined");
    let price =
        Route::new("GET /v1/prices/price_pro").unwrap().response(json!({ "unit_amount": 2_900 }));
    let mut shop = Shop::with_routes([
        customers.webhook(json!({ "type": "own", "customer": "${id}" })).unwrap(),
        price.unwrap(),
        Route::new("POST /v1/refunds").unwrap().status(429).unwrap(),
    ]);
    let answer = shop.send("POST /v1/customers", "");
    let id = content(&answer)["id"].clone();
    assert!(answer.write.unwrap().is_effect() && answer.event.unwrap().1["id"] == id);
    assert_eq!(shop.api.take_events()[1].body["customer"], id);
    assert_eq!(
        shop.call("POST /v1/checkout/sessions", "mode=payment&line_items[0][price]=price_pro")["amount_total"],
        2_900
    );
    assert_eq!(shop.error("POST /v1/refunds", "").0, 429);
    shop.send(&format!("POST /v1/customers/{}/archive", text(&id)), "");
    assert_eq!(shop.call(&format!("GET /v1/customers/{}", text(&id)), "")["object"], "customer");
    let unknown = shop.send("POST /v1/coupons", "percent_off=5").answered;
    assert!(unknown.is_fallback && unknown.role == Role::Effect && !answer.answered.is_fallback);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn no_value_of_any_parameter_causes_a_panic() {
    const NAMES: &str = "amount amount_to_capture customer items items[0] items[0][quantity] items[0][id] \
        items[0][price_data] line_items[0] line_items[0][quantity] line_items[0][price_data][recurring] metadata expand[] \
        invoice_settings invoice_settings[default_payment_method] payment_method source card card[number] id limit \
        trial_period_days trial_end cancel_at days_until_due expires_at recurring[interval_count] unit_amount_decimal \
        default_price_data subscription_data payment_intent_data[metadata] invoice_creation[invoice_data] quantity \
        lookup_keys[] query starting_after cancellation_details add_invoice_items[0] currency invoice \
        quantity_decimal billing_cycle_anchor billing_mode shipping_address_collection";
    let deep = format!("{}=1", "[a]".repeat(99));
    let values = ["=", "=é", "=-999999999999", "=999999999999", "[a]=1", "[]=1", &deep];
    for endpoint in CATALOG.endpoints.iter().filter(|endpoint| hook(&endpoint.does).is_some()) {
        let mut shop = Shop::new();
        let customer = shop.customer("pm_card_visa");
        let usual = format!(
            "amount=5&currency=usd&name=a&customer={customer}&mode=payment&items[0][price]=price_a\
             &line_items[0][price]=price_a&product=prod_a&recurring[interval]=day&payment_method=pm_card_visa"
        );
        let id = content(
            &shop.send(&format!("POST {}", CATALOG.kinds[&endpoint.kind].path), &usual),
        )["id"]
            .clone();
        let head = endpoint.request.replace("{id}", text(&id)).replace("{customer}", &customer);
        for name in NAMES.split_whitespace() {
            let others: Vec<_> = usual.split('&').filter(|pair| !pair.starts_with(name)).collect();
            for value in values {
                let status = shop
                    .send(&head, &format!("{}&{name}{value}", others.join("&")))
                    .response
                    .status;
                assert!(status < 500, "{head} {name}{value}");
            }
        }
        shop.wait(86_400);
    }
}

#[test]
fn the_platforms_own_id_selects_no_other_account() {
    let mut shop = Shop::new();
    let intent = shop.id("POST /v1/payment_intents", "amount=500&currency=usd");
    let own = shop.id("GET /v1/account", "");
    let head = format!("GET /v1/payment_intents/{intent}|Stripe-Account: {own}");
    assert_eq!(shop.call(&head, "")["amount"], 500);
}

#[test]
fn a_session_may_update_its_customers_address() {
    let form = "mode=setup&currency=usd&success_url=http://web/&customer=cus_7&customer_update[address]=auto";
    assert_eq!(Shop::new().call("POST /v1/checkout/sessions", form)["status"], "open");
}
