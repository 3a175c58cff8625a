//! A value for the schema of a tool or of a structured answer.
//!
//! Free text has the response's wording in it, so it differs each time. Everything else depends only on the schema
//! and the user's message. Schemas that refer to each other can expand without bound, so the work has limits.

use serde_json::{Map, Value};

use super::mentions;
use super::prompt::items;
use crate::schema::pattern::{self, LENGTH_MAX};
use crate::schema::{Shape, count, formatted, pay_for_expansion};
use crate::size::Budget;
use crate::words;

const DEPTH_MAX: usize = 32;
const SUBSCHEMAS_MAX: usize = 2_000;
const EXPANDED_BYTES_MAX: usize = 64 << 20;
const OUTPUT_BYTES_MAX: usize = 4 << 20;
const ITEMS_MAX: usize = 100;

/// Below this depth, a value is as small as its schema allows, which ends a recursive one.
const FULL_DEPTH: usize = 10;

/// The last words in the names of fields that a model writes in its own words.
const FREE_TEXT: &str = "answer body caption comment content description details draft explanation feedback \
    headline justification memo message msg note notes question rationale reason reasoning reply response \
    subject summary text title";

/// Null if the schema allows no value.
pub(super) fn of(schema: &Value, user_text: &str, wording: &str) -> Value {
    let mut writer = Writer {
        root: schema,
        user_text,
        wording,
        subschemas_left: SUBSCHEMAS_MAX,
        expansion: Budget::of_bytes(EXPANDED_BYTES_MAX),
        output: Budget::of_bytes(OUTPUT_BYTES_MAX),
    };
    writer.any(schema, Place { name: "", depth: 0, index: 0 }).unwrap_or_default()
}

#[derive(Clone, Copy)]
struct Place<'a> {
    /// The nearest field.
    name: &'a str,
    /// The number of enclosing schemas.
    depth: usize,
    /// The position in the nearest list, whose items may have to differ.
    index: usize,
}

struct Writer<'a> {
    root: &'a Value,
    user_text: &'a str,
    wording: &'a str,
    subschemas_left: usize,
    expansion: Budget,
    output: Budget,
}

impl Writer<'_> {
    fn any(&mut self, schema: &Value, place: Place<'_>) -> Option<Value> {
        self.subschemas_left = self.subschemas_left.checked_sub(1)?;
        if place.depth == DEPTH_MAX {
            return None;
        }
        pay_for_expansion(&mut self.expansion, self.root, schema)?;
        let inner = Place { depth: place.depth + 1, ..place };
        let leaf = match Shape::of(self.root, schema) {
            Shape::Same(schema) => return self.any(&schema, inner),
            Shape::Alternatives(all) => return self.alternative(&all, inner),
            Shape::Object => return self.object(schema, inner),
            Shape::Array => return self.array(schema, inner),
            Shape::Nothing | Shape::UnknownReference(_) => return None,
            Shape::Constants(values) => {
                let mentioned = mentions::constant(values, self.user_text);
                let nth = values.get(place.index.checked_rem(values.len())?);
                mentioned.filter(|_| place.index == 0).or(nth)?.clone()
            }
            Shape::Number(grid) => {
                let offset = i32::try_from(place.index).unwrap_or(0).min(grid.span);
                let mentioned = mentions::number(schema, place.name, self.user_text);
                mentioned.filter(|_| place.index == 0).unwrap_or_else(|| grid.value(offset))
            }
            // A confirmation or an approval lets the work go on.
            Shape::Boolean => {
                schema["default"].as_bool().unwrap_or(!is_hindrance(place.name)).into()
            }
            Shape::String => self.string(schema, place).into(),
        };
        self.output.spend_on(&leaf)?;
        Some(leaf)
    }

    fn alternative(&mut self, all: &[Value], place: Place<'_>) -> Option<Value> {
        let is_nullable = all.iter().any(|branch| branch["type"] == "null");
        if is_nullable && place.depth > FULL_DEPTH {
            return Some(Value::Null);
        }
        let found = all.iter().find_map(|branch| self.any(branch, place));
        found.or(is_nullable.then_some(Value::Null))
    }

    /// It has the required fields, or all of them if the schema requires none.
    fn object(&mut self, schema: &Value, place: Place<'_>) -> Option<Value> {
        let mut required: Vec<_> = items(&schema["required"]).filter_map(Value::as_str).collect();
        let is_optional = required.is_empty();
        if is_optional && place.depth <= FULL_DEPTH {
            let properties = schema["properties"].as_object().into_iter().flatten();
            required.extend(properties.map(|(name, _)| name.as_str()));
            required.sort_unstable();
        }
        let mut fields = Map::new();
        for name in required {
            let field = &schema["properties"][name];
            self.output.spend(name.len())?;
            let may_be_null =
                field["type"] == "null" || items(&field["type"]).any(|it| it == "null");
            let value = if may_be_null && place.depth > FULL_DEPTH {
                None
            } else {
                self.any(field, Place { name, ..place })
            };
            if let Some(value) = value.or(may_be_null.then_some(Value::Null)) {
                fields.insert(name.into(), value);
            } else if !is_optional {
                return None;
            }
        }
        Some(fields.into())
    }

    fn array(&mut self, schema: &Value, place: Place<'_>) -> Option<Value> {
        if let Some(tuple) = schema["prefixItems"].as_array().or(schema["items"].as_array()) {
            return tuple.iter().map(|item| self.any(item, place)).collect();
        }
        let least = count(schema, "minItems").unwrap_or(0);
        let most = count(schema, "maxItems").unwrap_or(ITEMS_MAX).min(ITEMS_MAX);
        let length = least.max(usize::from(place.depth <= FULL_DEPTH)).min(most);
        let list: Option<Value> =
            (0..length).map(|index| self.any(&schema["items"], Place { index, ..place })).collect();
        list.or((least == 0).then(|| Value::Array(Vec::new())))
    }

    fn string(&self, schema: &Value, Place { name, index, .. }: Place<'_>) -> String {
        let least = count(schema, "minLength").unwrap_or(0).min(LENGTH_MAX);
        let most = count(schema, "maxLength").unwrap_or(LENGTH_MAX);
        let word = if index == 0 { "example".into() } else { format!("example{index}") };
        let last_word = words::split(name).pop().unwrap_or_default();
        let is_address = matches!(schema["format"].as_str(), Some("email" | "idn-email"))
            || words::is_among(&last_word, "email emails recipient recipients to cc");
        if is_address && let Some(address) = mentions::address(self.user_text, index) {
            return address.into();
        }
        if let Some(text) = formatted(schema, &word) {
            return text;
        }
        let matched = schema["pattern"]
            .as_str()
            .and_then(|it| pattern::nth_match(it, &(least..=most), index));
        if let Some(text) = matched {
            return text;
        }
        let given =
            [&schema["default"], &schema["examples"][0]].into_iter().find_map(Value::as_str);
        let text = if words::is_among(&last_word, FREE_TEXT) && most >= self.wording.len() {
            // The wording comes first, so that it survives a limit on the length.
            format!("{} is a stand-in's {}", self.wording, word.replace("example", "text"))
        } else if let Some(id) = mentions::id(name, self.user_text).filter(|_| index == 0) {
            id.into()
        } else if let Some(given) = given.filter(|given| !given.is_empty()) {
            given.into()
        } else if is_address {
            format!("{word}@example.com")
        } else if words::is_among(&last_word, "url uri link") {
            format!("https://example.com/{word}")
        } else {
            word
        };
        format!("{text:x<least$.most$}", most = most.min(LENGTH_MAX).max(least))
    }
}

/// Whether `true` in this field would keep a tool or an agent from doing its work.
fn is_hindrance(name: &str) -> bool {
    words::has_any(name, "dry preview simulate skip error blocked flagged unsafe")
}
