//! Products and prices, and the length of a billing period.

use jiff::tz::Offset;
use jiff::{Span, Timestamp};
use serde_json::{Value, json};

use super::decimal::Decimal;
use crate::provider::parameters::{first, integer, items, pick, text};
use crate::provider::refusal::{Refusable, Refusal};
use crate::provider::work::Work;
use crate::provider::{listing, verbs};
use crate::store::merge;

/// A price, and how many of it.
#[derive(Clone)]
pub(super) struct Purchase {
    pub(super) price: Value,
    pub(super) quantity: i64,
}

impl Purchase {
    /// Reads an item with `price` or `price_data`. A price that the run has not made recurs if the item does.
    pub(super) fn read(work: &mut Work<'_>, item: &Value, recurs: bool) -> Refusable<Self> {
        let quantity = item["quantity"].as_i64().unwrap_or(1);
        if quantity < 0 {
            return Err(Refusal::invalid(
                "parameter_invalid_integer",
                "quantity",
                "The quantity is negative.",
            ));
        }
        let mut price = if item["price_data"].is_object() {
            let fields = fields(work, &item["price_data"])?;
            work.create("price", &fields)
        } else {
            let id = first([&item["price"], &item["plan"], &item["pricing"]["price"]]);
            // Plans, which preceded prices, have ids of any form.
            if id.is_string() && work.get(id).is_null() {
                work.presume("price", text(id));
            }
            work.find("price", id)?
        };
        if price["_is_presumed"] == true && !recurs {
            merge(&mut price, &json!({ "type": "one_time", "recurring": null }));
        }
        Ok(Self { price: work.catalog.view(&price), quantity })
    }

    pub(super) fn of_item(item: &Value) -> Self {
        Self { price: item["price"].clone(), quantity: integer(&item["quantity"]) }
    }

    pub(super) fn recurs(&self) -> bool {
        self.price["type"] == "recurring"
    }

    /// Usage is billed at the end of a period.
    pub(super) fn unit_amount(&self) -> Decimal {
        if self.price["recurring"]["usage_type"] == "metered" {
            return Decimal::default();
        }
        Decimal::read(&self.price, "unit_amount").ok().flatten().unwrap_or_default()
    }

    pub(super) fn amount(&self) -> i64 {
        self.unit_amount().times(self.quantity.into())
    }

    pub(super) fn name(&self, work: &mut Work<'_>) -> Value {
        let product = work.find("product", &self.price["product"]).unwrap_or_default();
        first([&product["name"], &self.price["id"]]).clone()
    }

    /// The field `pricing` of an invoice's item or line.
    pub(super) fn pricing(&self) -> Value {
        json!({
            "type": "price_details",
            "price_details": { "price": self.price["id"], "product": self.price["product"] },
            "unit_amount_decimal": self.price["unit_amount_decimal"],
        })
    }

    /// The price in the form that preceded prices.
    pub(super) fn plan(&self, work: &Work<'_>) -> Value {
        let mut fields =
            pick(&self.price, "active billing_scheme created currency metadata nickname product");
        merge(&mut fields, &pick(&self.price["recurring"], "interval interval_count usage_type"));
        fields["amount"] = self.price["unit_amount"].clone();
        fields["amount_decimal"] = self.price["unit_amount_decimal"].clone();
        work.blank("plan", text(&self.price["id"]), &fields)
    }
}

pub(super) fn total(amounts: impl IntoIterator<Item = i64>) -> i64 {
    amounts.into_iter().fold(0, i64::saturating_add)
}

/// The end of a period that starts at a time.
pub(super) fn period_end_s(recurring: &Value, start_s: i64) -> Refusable<i64> {
    let end_s = || {
        let count = recurring["interval_count"].as_i64().unwrap_or(1);
        let span = match text(&recurring["interval"]) {
            _ if count < 1 => return None,
            "day" => Span::new().try_days(count),
            "week" => Span::new().try_weeks(count),
            "month" => Span::new().try_months(count),
            "year" => Span::new().try_years(count),
            _ => return None,
        };
        let start = Offset::UTC.to_datetime(Timestamp::from_second(start_s).ok()?);
        Some(Offset::UTC.to_timestamp(start.checked_add(span.ok()?).ok()?).ok()?.as_second())
    };
    let message = "Invalid recurring: expected a number of days, weeks, months or years.";
    end_s().ok_or_else(|| Refusal::invalid("", "recurring", message))
}

fn fields(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let mut fields = work.initial_fields("price", parameters)?;
    if parameters["product_data"].is_object() {
        fields["product"] =
            verbs::create(work, "product", &parameters["product_data"])?["id"].clone();
    }
    work.find("product", &fields["product"])?;
    let unit_amount = Decimal::read(&fields, "unit_amount")?;
    if fields["unit_amount"].is_null() {
        fields["unit_amount"] = unit_amount.and_then(Decimal::whole).into();
    } else {
        fields["unit_amount_decimal"] = fields["unit_amount"].to_string().into();
    }
    if unit_amount.is_some_and(Decimal::is_negative) {
        return Err(Refusal::invalid(
            "parameter_invalid_integer",
            "unit_amount",
            "The amount is negative.",
        ));
    }
    if fields["recurring"].is_object() {
        period_end_s(&fields["recurring"], work.now.unix_s)?;
        let mut recurring = json!({ "interval_count": 1, "meter": null, "trial_period_days": null, "usage_type": "licensed" });
        merge(&mut recurring, &fields["recurring"]);
        merge(&mut fields, &json!({ "type": "recurring", "recurring": recurring }));
    }
    Ok(fields)
}

pub(super) fn create(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let fields = fields(work, parameters)?;
    if !fields["lookup_key"].is_null() {
        for holder in work.having("price", "lookup_key", &fields["lookup_key"]) {
            if parameters["transfer_lookup_key"] == true || holder["_is_presumed"] == true {
                work.update(&holder, &json!({ "lookup_key": null }));
            }
        }
    }
    verbs::insert(work, "price", &fields)
}

pub(super) fn create_product(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let product = verbs::create(work, "product", parameters)?;
    let mut price = parameters["default_price_data"].clone();
    if !price.is_object() {
        return Ok(product);
    }
    price["product"] = product["id"].clone();
    let price = create(work, &price)?;
    Ok(work.change(&product, &json!({ "default_price": price["id"] })))
}

/// A lookup key comes from the application's configuration, as a price's id does.
pub(super) fn list(work: &mut Work<'_>, parameters: &Value) -> Refusable {
    let is_known = |work: &Work<'_>, key| !work.having("price", "lookup_key", key).is_empty();
    for key in items(&parameters["lookup_keys"]) {
        let id = format!("price_{}", text(key));
        if !is_known(work, key) && work.get(&id.clone().into()).is_null() {
            let price = work.presume("price", &id).unwrap_or_default();
            work.change(&price, &json!({ "lookup_key": key }));
        }
    }
    listing::list(work, "price", parameters)
}
