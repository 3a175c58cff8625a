//! What the buyer of a Checkout Session gives and waits for.

use super::*;

const CREATE: &str = "POST /v1/checkout/sessions";
const MUG: &str = "mode=payment&line_items[0][price_data][currency]=usd&line_items[0][price_data][product]=prod_mug\
    &line_items[0][price_data][unit_amount_decimal]=312.50&line_items[0][quantity]=4";

#[test]
fn the_buyer_gives_an_address_and_waits_for_the_event() {
    let mut shop = Shop::new();
    let id =
        shop.id(CREATE, &format!("{MUG}&shipping_address_collection[allowed_countries][0]=DE"));
    let page = shop.send(&format!("GET /c/pay/{id}"), "");
    assert_eq!(
        content(&page)["collected_information"]["shipping_details"]["address"]["country"],
        "DE"
    );
    let event = shop.api.take_events().pop().unwrap();
    assert_eq!((&*event.kind, Some(event.id)), ("checkout.session.completed", page.awaited_event));
    assert_eq!(shop.charges(), [1_250]);
    assert_eq!(shop.api.take_notices(), []);
}

#[test]
fn a_payment_belongs_to_the_request_that_made_its_session() {
    let mut shop = Shop::new();
    let paid = shop.write(CREATE, MUG);
    assert!(paid.invites_payment && !shop.write(CREATE, "mode=setup").invites_payment);
    let declined = shop.id(CREATE, MUG);
    shop.send(&format!("GET /c/pay/{declined}?payment_method=pm_card_chargeDeclined"), "");
    shop.wait(2);
    assert_eq!(shop.api.take_payments(), [paid.object.unwrap()]);
}
