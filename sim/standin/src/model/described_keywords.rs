//! Restores the keywords that Anthropic's SDKs move from a schema to the end of its description.
//!
//! `Field(gt=5)` is sent as the description `{exclusiveMinimum: 5}`, and the SDK still checks it in the answer.

use serde_json::Value;

use crate::words::is_among;

const NUMBERS: &str = "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf minLength maxLength minItems maxItems";
const TEXTS: &str = "pattern format";

/// Applies to every subschema. The parser of requests has bounded their depth.
pub(super) fn restore(schema: &mut Value) {
    match schema {
        Value::Array(items) => items.iter_mut().for_each(restore),
        Value::Object(fields) => {
            fields.values_mut().for_each(restore);
            let described = fields.get("description").and_then(Value::as_str).and_then(keywords);
            for (keyword, value) in described.into_iter().flatten() {
                fields.entry(keyword).or_insert(value);
            }
        }
        _ => {}
    }
}

fn keywords(description: &str) -> Option<Vec<(String, Value)>> {
    let list = description.rsplit("\n\n").next()?.strip_prefix('{')?.strip_suffix('}')?;
    let keyword = |pair: &str| {
        let (name, text) = pair.split_once(": ")?;
        let value = if is_among(name, NUMBERS) {
            Value::Number(text.parse().ok()?)
        } else if is_among(name, TEXTS) {
            // A text may be quoted as JSON.
            serde_json::from_str::<String>(text).unwrap_or_else(|_| text.into()).into()
        } else {
            return None;
        };
        Some((name.into(), value))
    };
    Some(list.split(", ").filter_map(keyword).collect())
}
