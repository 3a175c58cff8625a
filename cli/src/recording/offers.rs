//! The named values of a response: the leaves of its JSON, the fields of its HTML, and its headers.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::har::Exchange;
use super::python::Expression;
use super::{html, pattern, shape};

/// Bounds the memory for one response. A later value can still be found in the text.
const OFFERS_MAX: usize = 5_000;

/// A longer key is data, and each leaf below it would copy it.
const KEY_BYTES_MAX: usize = 100;

/// Bounds the memory for all responses.
const KEPT_BYTES_MAX: usize = 256 << 20;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    JsonText,
    JsonNumber,
    /// A hidden input or a `meta` element.
    HiddenField,
    /// An option, a check box or a button.
    Choice,
    Header,
}

/// A value that a later request may send back.
#[derive(Clone)]
pub(super) struct Offer {
    pub(super) value: String,
    pub(super) name: String,
    /// What it may be the id of, the likeliest first.
    pub(super) nouns: Vec<String>,
    pub(super) source: Source,
    /// Reads it from `reply`.
    pub(super) reader: Expression,
}

impl Offer {
    /// An estimate that includes its place in an [`Index`].
    fn size_bytes(&self) -> usize {
        let nouns: usize = self.nouns.iter().map(|noun| noun.len() + size_of::<String>()).sum();
        16 * size_of::<Self>() + self.value.len() + 2 * nouns + 32 * self.reader.flat().len()
    }
}

/// An offer's name, nouns and source, which decide whether it fits a request.
type Kind = (String, Vec<String>, Source);

struct Placed {
    step: usize,
    position: usize,
    offer: Offer,
}

/// The offers of earlier responses that a request can take. Of each value and kind, those are the first of all, and
/// the first and last of the latest response.
#[derive(Default)]
pub(super) struct Index {
    by_value: BTreeMap<String, BTreeMap<Kind, Vec<Placed>>>,
    kept_bytes: usize,
}

impl Index {
    /// Adds the offers of a response whose values are among those `sent`.
    pub(super) fn add(&mut self, step: usize, exchange: &Exchange, sent: &BTreeSet<String>) {
        for (position, offer) in of(exchange).into_iter().enumerate() {
            if !sent.contains(&offer.value) {
                continue;
            }
            let kind = (offer.name.clone(), offer.nouns.clone(), offer.source);
            let kept =
                self.by_value.entry(offer.value.clone()).or_default().entry(kind).or_default();
            if kept.is_empty() {
                self.kept_bytes += offer.size_bytes();
            }
            kept.truncate(kept.iter().position(|old| old.step == step).unwrap_or(0) + 1);
            kept.push(Placed { step, position, offer });
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.kept_bytes > KEPT_BYTES_MAX
    }

    /// The offers of a value in their order, each with its step.
    pub(super) fn get(&self, value: &str) -> Vec<(usize, &Offer)> {
        let mut all: Vec<_> =
            self.by_value.get(value).into_iter().flat_map(BTreeMap::values).flatten().collect();
        all.sort_by_key(|placed| (placed.step, placed.position));
        all.into_iter().map(|placed| (placed.step, &placed.offer)).collect()
    }
}

pub(super) fn of(exchange: &Exchange) -> Vec<Offer> {
    let mut offers = Vec::new();
    let text = exchange.response_text.as_deref().unwrap_or_default();
    if let Ok(json) = serde_json::from_str(text) {
        let nouns = Vec::from_iter(shape::noun_of_path(exchange.url.path()));
        add_leaves(&json, "", &nouns, &mut Vec::new(), &mut offers);
    } else if exchange.is_page() {
        add_fields(text, &mut offers);
    }
    offers.extend(exchange.response_headers.0.iter().map(|(name, value)| Offer {
        value: value.clone(),
        name: name.clone(),
        nouns: Vec::from_iter(shape::noun(name)),
        source: Source::Header,
        reader: Expression::call("reply.header", [Expression::text(name)]),
    }));
    offers
}

fn add_leaves(
    json: &Value,
    name: &str,
    nouns: &[String],
    path: &mut Vec<Expression>,
    offers: &mut Vec<Offer>,
) {
    let (value, source) = match json {
        _ if offers.len() >= OFFERS_MAX || name.len() > KEY_BYTES_MAX => return,
        Value::Null | Value::Bool(_) => return,
        Value::String(text) => (text.clone(), Source::JsonText),
        Value::Number(number) => (number.to_string(), Source::JsonNumber),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                path.push(Expression::code(&pattern::position(index, items.len())));
                add_leaves(item, name, nouns, path, offers);
                path.pop();
            }
            return;
        }
        Value::Object(fields) => {
            for (key, field) in fields {
                let mut own = Vec::from_iter(shape::noun(key));
                // An object without an id may be an envelope, as in `{"items": [...], "total": 2}`.
                if own.is_empty() || field.is_array() && !fields.contains_key("id") {
                    own.extend_from_slice(nouns);
                }
                path.push(Expression::text(key));
                add_leaves(field, key, &own, path, offers);
                path.pop();
            }
            return;
        }
    };
    let reader = Expression::call("reply.json", path.clone());
    offers.push(Offer { value, name: name.into(), nouns: nouns.into(), source, reader });
}

/// `FieldParser` in `runtime.py` collects the same elements.
fn add_fields(html: &str, offers: &mut Vec<Offer>) {
    let mut fields = BTreeMap::<String, Vec<(String, Source)>>::new();
    let mut select = None;
    for element in html::elements(html) {
        let get = |name| element.get(name);
        let (name, value, source) = match &*element.tag {
            "select" => {
                select = get("name");
                continue;
            }
            "option" => (select.clone(), get("value"), Source::Choice),
            "meta" => (get("name"), get("content"), Source::HiddenField),
            "input" if element.input_type() == "hidden" => {
                (get("name"), get("value"), Source::HiddenField)
            }
            "input" | "button" => (get("name"), get("value"), Source::Choice),
            _ => continue,
        };
        if let (Some(name), Some(value)) = (name, value) {
            fields.entry(name).or_default().push((value, source));
        }
    }
    for (name, values) in fields.iter().filter(|(name, _)| name.len() <= KEY_BYTES_MAX) {
        for (index, (value, source)) in values.iter().enumerate().take(OFFERS_MAX) {
            let position =
                (index > 0).then(|| Expression::code(&pattern::position(index, values.len())));
            let reader = Expression::call(
                "reply.field",
                [Expression::text(name)].into_iter().chain(position),
            );
            let nouns = Vec::from_iter(shape::noun(name));
            offers.push(Offer {
                value: value.clone(),
                name: name.clone(),
                nouns,
                source: *source,
                reader,
            });
        }
    }
}
