//! The values that one schema allows.

use serde_json::{Value, json};

use crate::body::unescape;
use crate::size::Budget;

/// The number of values of a number without a practical maximum.
const SPAN: f64 = 100.0;

/// A wider range only describes the type, such as JavaScript's safe integers.
const RANGE_MAX: f64 = 1e6;

/// The outermost choice that a schema makes.
pub enum Shape<'a> {
    Constants(&'a [Value]),
    /// The schema with a `$ref` or `allOf` expanded.
    Same(Value),
    Alternatives(Vec<Value>),
    Object,
    Array,
    Number(Grid),
    Boolean,
    String,
    /// No value but null.
    Nothing,
    UnknownReference(&'a str),
}

impl<'a> Shape<'a> {
    pub fn of(root: &Value, schema: &'a Value) -> Self {
        let constants = schema.get("const").map(std::slice::from_ref);
        if let Some(values) = constants.or(schema["enum"].as_array().map(Vec::as_slice)) {
            return Self::Constants(values);
        }
        let siblings = |keyword: &str| {
            let keywords =
                schema.as_object().into_iter().flatten().filter(|(name, _)| *name != keyword);
            keywords.map(|(name, value)| (name.clone(), value.clone())).collect::<Value>()
        };
        if let Some(reference) = schema["$ref"].as_str() {
            let expand = |target| Self::Same(merged(siblings("$ref"), target));
            return resolve(root, reference).map_or(Self::UnknownReference(reference), expand);
        }
        if let Some(parts) = schema["allOf"].as_array() {
            // A second `$ref` would replace the first.
            let add = |all: Value, part: &Value| {
                let target = all.get("$ref").and(part["$ref"].as_str());
                merged(all, target.and_then(|target| resolve(root, target)).unwrap_or(part))
            };
            return Self::Same(parts.iter().fold(siblings("allOf"), add));
        }
        for keyword in ["oneOf", "anyOf"] {
            if let Some(branches) = schema[keyword].as_array() {
                let branch = |branch| merged(siblings(keyword), branch);
                return Self::Alternatives(branches.iter().map(branch).collect());
            }
        }
        let kind = match &schema["type"] {
            Value::Array(kinds) => {
                kinds.iter().find(|kind| **kind != "null").and_then(Value::as_str)
            }
            kind => kind.as_str(),
        };
        match kind {
            Some("object") => Self::Object,
            None if schema.get("properties").is_some() => Self::Object,
            Some("array") => Self::Array,
            Some(kind @ ("integer" | "number")) => {
                Grid::of(schema, kind == "integer").map_or(Self::Nothing, Self::Number)
            }
            Some("boolean") => Self::Boolean,
            Some("string") | None if schema.as_bool() != Some(false) => Self::String,
            _ => Self::Nothing,
        }
    }
}

/// Pays for all that [`Shape::of`] may copy to expand a schema.
pub(crate) fn pay_for_expansion(budget: &mut Budget, root: &Value, schema: &Value) -> Option<()> {
    let target = |schema: &Value| resolve(root, schema["$ref"].as_str()?);
    if schema["$ref"].is_string() {
        budget.spend_on(schema)?;
        target(schema).into_iter().try_for_each(|target| budget.spend_on(target))
    } else if let Some(parts) = schema["allOf"].as_array() {
        budget.spend_on(schema)?;
        parts.iter().filter_map(target).try_for_each(|target| budget.spend_on(target))
    } else if let Some(keyword) =
        ["oneOf", "anyOf"].into_iter().find(|name| schema[name].is_array())
    {
        // Each branch gets a copy of the other keywords.
        schema[keyword].as_array()?.iter().try_for_each(|branch| {
            budget.spend_on(branch)?;
            schema.as_object()?.iter().filter(|(name, _)| *name != keyword).try_for_each(
                |(name, value)| {
                    budget.spend(name.len())?;
                    budget.spend_on(value)
                },
            )
        })
    } else {
        Some(())
    }
}

/// Follows a reference within `root`.
pub(crate) fn resolve<'a>(root: &'a Value, reference: &str) -> Option<&'a Value> {
    root.pointer(&unescape(reference.strip_prefix('#')?))
}

/// Approximates the conjunction of two schemas.
pub fn merged(base: Value, other: &Value) -> Value {
    let (Value::Object(mut base), Value::Object(keywords)) = (base, other) else {
        return other.clone();
    };
    for (keyword, value) in keywords {
        match (base.entry(keyword).or_insert(Value::Null), value) {
            (Value::Array(names), Value::Array(more)) if keyword == "required" => {
                names.extend_from_slice(more);
            }
            (slot, _) => *slot = merged(slot.take(), value),
        }
    }
    base.into()
}

pub fn count(schema: &Value, keyword: &str) -> Option<usize> {
    schema[keyword].as_u64()?.try_into().ok()
}

/// A string in the schema's `format`, which contains `word` if the format has room for it.
pub fn formatted(schema: &Value, word: &str) -> Option<String> {
    Some(match schema["format"].as_str()? {
        "uuid" | "uuid4" => "00000000-0000-0000-0000-000000000000".into(),
        "date-time" => "2026-01-01T00:00:00Z".into(),
        "date" => "2026-01-01".into(),
        "time" => "12:00:00Z".into(),
        "duration" => "PT1H".into(),
        "email" | "idn-email" => format!("{word}@example.com"),
        "uri" | "url" | "iri" => format!("https://example.com/{word}"),
        "ipv4" => "192.0.2.1".into(),
        "ipv6" => "2001:db8::1".into(),
        "json-pointer" => format!("/{word}"),
        _ => return None,
    })
}

/// Multiples of the coarsest step that fits, and positive ones if possible. Servers round fractions, and
/// refuse an amount of zero.
#[derive(Clone, Copy)]
pub struct Grid {
    step: f64,
    min: f64,
    /// The greatest offset.
    pub span: i32,
}

#[expect(clippy::cast_possible_truncation, reason = "the values are whole")]
impl Grid {
    fn of(schema: &Value, is_integer: bool) -> Option<Self> {
        let steps = match schema["multipleOf"].as_f64() {
            Some(step) => vec![step],
            None if is_integer => vec![1.0],
            None => vec![1.0, 0.1, 0.01, 1e-4, 1e-8],
        };
        steps.into_iter().find_map(|step| {
            let bound =
                |keyword: &str, absent: f64| schema[keyword].as_f64().unwrap_or(absent) / step;
            let min = bound("minimum", f64::NEG_INFINITY)
                .ceil()
                .max(bound("exclusiveMinimum", f64::NEG_INFINITY).floor() + 1.0);
            let max = bound("maximum", f64::INFINITY)
                .floor()
                .min(bound("exclusiveMaximum", f64::INFINITY).ceil() - 1.0);
            let min = min.max(if max >= 1.0 { 1.0 } else { max - SPAN });
            let span = if max - min > RANGE_MAX { SPAN } else { max - min };
            (span >= 0.0).then_some(Self { step, min, span: span as i32 })
        })
    }

    pub fn value(self, offset: i32) -> Value {
        let value = (self.min + f64::from(offset)) * self.step;
        if value.fract() == 0.0 { json!(value as i64) } else { json!((value * 1e9).round() / 1e9) }
    }
}
