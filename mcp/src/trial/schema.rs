//! Generation of tool arguments from a JSON Schema, and validation of shrunk or mutated arguments.
//!
//! Validation supports only the keywords that generation uses.

use holdover::proptest::collection::vec;
use holdover::proptest::option;
use holdover::proptest::strategy::{BoxedStrategy, Just, Strategy, Union};
use serde_json::{Map, Value, json};

use super::call::MADE_UP_UUID;

/// The maximum length of a generated array, unless the schema requires more.
const ITEMS_MAX: u64 = 3;

/// The width of the range for a number without a maximum.
const SPAN: i64 = 100;

/// The maximum nesting depth of a schema.
const DEPTH_MAX: usize = 8;

/// Returns a strategy for valid values, or an error that names the unsupported part of the schema.
pub(super) fn values(schema: &Map<String, Value>) -> Result<BoxedStrategy<Value>, String> {
    Reader { root: schema }.any(schema, "", 0)
}

/// Checks a shrunk or mutated value against its schema.
pub(super) fn allows(schema: &Map<String, Value>, value: &Value) -> bool {
    Reader { root: schema }.allows(schema, value, 0)
}

struct Reader<'a> {
    /// Where references point to.
    root: &'a Map<String, Value>,
}

impl Reader<'_> {
    fn any(
        &self,
        schema: &Map<String, Value>,
        at: &str,
        depth: usize,
    ) -> Result<BoxedStrategy<Value>, String> {
        if depth > DEPTH_MAX {
            return Err(format!("`{at}` is recursive or too deeply nested"));
        }
        if let Some(value) = schema.get("const") {
            return Ok(Just(value.clone()).boxed());
        }
        if let Some(Value::Array(values)) = schema.get("enum") {
            return one_of(values.iter().map(|value| Just(value.clone()).boxed()), at);
        }
        if let Some(Value::String(reference)) = schema.get("$ref") {
            return self.any(self.referred(reference, at)?, at, depth + 1);
        }
        for several in ["oneOf", "anyOf", "allOf"] {
            let Some(Value::Array(schemas)) = schema.get(several) else { continue };
            let schemas = schemas.iter().filter_map(Value::as_object);
            // Optional fields are omitted instead of set to `null`.
            let schemas = schemas.filter(|one| one.get("type") != Some(&json!("null")));
            let schemas: Vec<_> =
                schemas.map(|one| self.any(one, at, depth + 1)).collect::<Result<_, _>>()?;
            if several == "allOf" && schemas.len() != 1 {
                return Err(format!("`{at}` combines schemas with `allOf`, which is unsupported"));
            }
            return one_of(schemas, at);
        }
        let kind = match schema.get("type") {
            Some(Value::Array(kinds)) => kinds.iter().find(|kind| **kind != "null"),
            kind => kind,
        };
        match kind.and_then(Value::as_str) {
            Some("object") => self.object(schema, at, depth),
            Some("array") => self.array(schema, at, depth),
            Some("string") => text(schema, at),
            Some("integer") => Ok(integers(schema).prop_map(Value::from).boxed()),
            Some("number") => Ok(integers(schema).prop_map(|number| json!(number)).boxed()),
            Some("boolean") => Ok((0..2_u8).prop_map(|number| json!(number == 1)).boxed()),
            _ if schema.contains_key("properties") => self.object(schema, at, depth),
            Some(other) => Err(format!("`{at}` has unknown type `{other}`")),
            None => Err(format!("`{at}` has no type")),
        }
    }

    fn allows(&self, schema: &Map<String, Value>, value: &Value, depth: usize) -> bool {
        let allows = |schema: &Value, value: &Value| {
            schema.as_object().is_none_or(|schema| self.allows(schema, value, depth + 1))
        };
        if depth > DEPTH_MAX {
            return false;
        }
        if let Some(only) = schema.get("const") {
            return only == value;
        }
        if let Some(Value::Array(values)) = schema.get("enum") {
            return values.contains(value);
        }
        if let Some(Value::String(reference)) = schema.get("$ref") {
            return self
                .referred(reference, "")
                .is_ok_and(|schema| self.allows(schema, value, depth + 1));
        }
        for several in ["oneOf", "anyOf", "allOf"] {
            if let Some(Value::Array(schemas)) = schema.get(several) {
                return schemas.iter().any(|schema| allows(schema, value));
            }
        }
        let limit = |name: &str| schema.get(name).and_then(Value::as_u64);
        match value {
            Value::Number(number) => {
                let (least, most) = limits(schema);
                number.as_i64().is_none_or(|number| {
                    least.is_none_or(|least| number >= least)
                        && most.is_none_or(|most| number <= most)
                })
            }
            Value::Array(items) => {
                let length = items.len() as u64;
                limit("minItems").is_none_or(|least| length >= least)
                    && limit("maxItems").is_none_or(|most| length <= most)
                    && items
                        .iter()
                        .all(|item| schema.get("items").is_none_or(|all| allows(all, item)))
            }
            Value::Object(fields) => {
                let required = schema.get("required").and_then(Value::as_array);
                let mut required = required.into_iter().flatten().filter_map(Value::as_str);
                let of_field = |name: &str| schema.get("properties").and_then(|all| all.get(name));
                required.all(|name| fields.contains_key(name))
                    && fields.iter().all(|(name, value)| {
                        of_field(name).is_none_or(|schema| allows(schema, value))
                    })
            }
            _ => true,
        }
    }

    fn referred(&self, reference: &str, at: &str) -> Result<&Map<String, Value>, String> {
        if reference == "#" {
            return Ok(self.root);
        }
        let mut parts = reference.strip_prefix("#/").into_iter().flat_map(|path| path.split('/'));
        let first = parts.next().and_then(|part| self.root.get(part));
        parts
            .try_fold(first, |place, part| Some(place?.get(part)))
            .flatten()
            .and_then(Value::as_object)
            .ok_or_else(|| format!("`{at}` refers to undefined `{reference}`"))
    }

    fn object(
        &self,
        schema: &Map<String, Value>,
        at: &str,
        depth: usize,
    ) -> Result<BoxedStrategy<Value>, String> {
        let is_required = |name: &str| {
            schema
                .get("required")
                .and_then(Value::as_array)
                .is_some_and(|required| required.iter().any(|one| one == name))
        };
        let mut fields = Vec::new();
        for (name, field) in
            schema.get("properties").and_then(Value::as_object).into_iter().flatten()
        {
            let at = if at.is_empty() { name.clone() } else { format!("{at}.{name}") };
            let drawn = match field {
                Value::Object(field) => self.any(field, &at, depth + 1),
                _ => Err(format!("`{at}` has no type")),
            };
            fields.push(match drawn {
                Ok(values) if is_required(name) => values.prop_map(Some).boxed(),
                Ok(values) => option::of(values).boxed(),
                // Omit an optional field that cannot be generated.
                Err(_) if !is_required(name) => Just(None).boxed(),
                Err(problem) => return Err(problem),
            });
        }
        let names: Vec<_> = schema
            .get("properties")
            .and_then(Value::as_object)
            .into_iter()
            .flat_map(|fields| fields.keys().cloned())
            .collect();
        let object = move |values: Vec<Option<Value>>| {
            let fields = names.iter().cloned().zip(values);
            fields.filter_map(|(name, value)| Some((name, value?))).collect::<Map<_, _>>().into()
        };
        Ok(fields.prop_map(object).boxed())
    }

    fn array(
        &self,
        schema: &Map<String, Value>,
        at: &str,
        depth: usize,
    ) -> Result<BoxedStrategy<Value>, String> {
        let Some(Value::Object(items)) = schema.get("items") else {
            return Err(format!("`{at}` has no item type"));
        };
        let limit = |name: &str| schema.get(name).and_then(Value::as_u64);
        let least = limit("minItems").unwrap_or(0);
        let most = limit("maxItems").unwrap_or(ITEMS_MAX).min(least.max(ITEMS_MAX));
        let lengths = usize::try_from(least).map_err(|_| format!("`{at}` is too long"))?
            ..=usize::try_from(most).map_err(|_| format!("`{at}` is too long"))?;
        Ok(vec(self.any(items, at, depth + 1)?, lengths).prop_map(Value::from).boxed())
    }
}

fn one_of(
    schemas: impl IntoIterator<Item = BoxedStrategy<Value>>,
    at: &str,
) -> Result<BoxedStrategy<Value>, String> {
    let schemas: Vec<_> = schemas.into_iter().collect();
    if schemas.is_empty() {
        return Err(format!("`{at}` allows no value"));
    }
    Ok(Union::new(schemas).boxed())
}

/// Generates a value in the string's `format`, or else the placeholder for a unique string.
fn text(schema: &Map<String, Value>, at: &str) -> Result<BoxedStrategy<Value>, String> {
    if let Some(pattern) = schema.get("pattern") {
        return Err(format!("`{at}` has an unsupported `pattern`: {pattern}"));
    }
    let text = match schema.get("format").and_then(Value::as_str) {
        Some("uuid") => MADE_UP_UUID,
        Some("date-time") => "2026-01-01T00:00:00Z",
        Some("date") => "2026-01-01",
        Some("email") => "agent@example.com",
        Some("uri" | "url") => "https://example.com/",
        _ => "",
    };
    Ok(Just(Value::from(text)).boxed())
}

fn integers(schema: &Map<String, Value>) -> impl Strategy<Value = i64> + use<> {
    let (least, most) = limits(schema);
    let least = least.unwrap_or_else(|| most.unwrap_or(0).min(0));
    least..=most.unwrap_or_else(|| least.saturating_add(SPAN)).max(least)
}

/// The smallest and the largest whole number, where there is one.
fn limits(schema: &Map<String, Value>) -> (Option<i64>, Option<i64>) {
    // A limit may be written as `1.0`.
    #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
    let limit = |name: &str| {
        let limit = schema.get(name)?;
        limit.as_i64().or_else(|| limit.as_f64().map(|limit| limit as i64))
    };
    let above = limit("exclusiveMinimum").map(|limit| limit.saturating_add(1));
    let below = limit("exclusiveMaximum").map(|limit| limit.saturating_sub(1));
    (limit("minimum").or(above), limit("maximum").or(below))
}

#[cfg(test)]
mod tests {
    use holdover::proptest::strategy::ValueTree as _;
    use holdover::proptest::test_runner::TestRunner;

    use super::*;

    fn drawn(schema: &Value) -> Result<Vec<Value>, String> {
        let values = values(schema.as_object().unwrap())?;
        let mut runner = TestRunner::deterministic();
        Ok((0..200).map(|_| values.new_tree(&mut runner).unwrap().current()).collect())
    }

    #[test]
    fn arguments_are_what_the_schema_allows() {
        let schema = json!({
            "type": "object",
            "required": ["card", "by", "lines"],
            "properties": {
                "card": { "$ref": "#/$defs/Card" },
                "by": { "type": "integer", "format": "uint64", "minimum": 1, "maximum": 9 },
                "lines": { "type": "array", "minItems": 1, "items": { "type": "string" } },
                "key": { "type": ["string", "null"], "format": "uuid" },
                "note": { "type": "string", "pattern": "^[a-z]+$" },
            },
            "$defs": { "Card": { "oneOf": [{ "const": "travel" }, { "const": "office" }] } },
        });
        let drawn = drawn(&schema).unwrap();
        for arguments in &drawn {
            assert!(["travel", "office"].contains(&arguments["card"].as_str().unwrap()));
            assert!((1..=9).contains(&arguments["by"].as_i64().unwrap()));
            assert!(allows(schema.as_object().unwrap(), arguments), "{arguments}");
            let lines = arguments["lines"].as_array().unwrap();
            assert!((1..=3).contains(&lines.len()) && lines.iter().all(|line| line == ""));
            assert!(arguments.get("key").is_none_or(|key| key == MADE_UP_UUID));
            assert!(
                arguments.get("note").is_none(),
                "what is not understood is left out if it can be"
            );
        }
        for field in ["card", "by", "lines", "key"] {
            let differs = |one: &Value| one.get(field) != drawn[0].get(field);
            assert!(drawn.iter().any(differs), "{field} is always the same");
        }
    }

    #[test]
    fn what_was_made_smaller_than_the_schema_allows_is_refused() {
        let schema = json!({
            "type": "object",
            "required": ["by"],
            "properties": {
                "by": { "type": "integer", "exclusiveMinimum": 0 },
                "card": { "enum": ["travel", "office"] },
                "lines": { "type": "array", "minItems": 1, "items": { "type": "integer", "maximum": 3 } },
            },
        });
        let allows = |arguments: Value| allows(schema.as_object().unwrap(), &arguments);
        assert!(allows(json!({ "by": 1, "card": "travel", "lines": [3] })));
        assert!(!allows(json!({ "by": 0 })));
        assert!(!allows(json!({ "card": "travel" })));
        assert!(!allows(json!({ "by": 1, "card": "t" })));
        assert!(!allows(json!({ "by": 1, "lines": [] })));
        assert!(!allows(json!({ "by": 1, "lines": [4] })));
    }

    #[test]
    fn what_is_not_understood_is_named() {
        let with = |order: Value| {
            drawn(&json!({
                "type": "object",
                "required": ["orders"],
                "properties": { "orders": { "type": "object", "required": ["one"], "properties": { "one": order } } },
            }))
            .unwrap_err()
        };
        assert_eq!(
            with(json!({ "type": "string", "pattern": "^a" })),
            "`orders.one` has an unsupported `pattern`: \"^a\""
        );
        assert_eq!(
            with(json!({ "$ref": "#/$defs/One" })),
            "`orders.one` refers to undefined `#/$defs/One`"
        );
        assert!(with(json!({ "$ref": "#" })).ends_with("too deeply nested"));
        assert_eq!(with(json!(true)), "`orders.one` has no type");
    }
}
