//! Generation of tool arguments from a JSON Schema.
//!
//! The generator knows the common keywords. The `jsonschema` crate validates its output, so an
//! unknown keyword can cause an error, but not an invalid call.

use std::cell::Cell;
use std::sync::Arc;

use holdover::proptest::collection::vec;
use holdover::proptest::option;
use holdover::proptest::strategy::{BoxedStrategy, Just, Strategy, Union, ValueTree as _};
use holdover::proptest::test_runner::TestRunner;
use holdover_standin::schema::pattern::{self, LENGTH_MAX};
use holdover_standin::schema::{Shape, count, formatted, merged};
use serde_json::{Map, Value, json};

use crate::placeholder::{self, CALL, CallId};

/// The maximum length of a generated array, unless the schema requires more.
const ITEMS_MAX: usize = 3;

const DEPTH_MAX: usize = 12;

/// Bounds the expansion of a schema that refers to itself in many places.
const SUBSCHEMAS_MAX: usize = 2_000;

/// The number of attempts to find a valid value.
const SAMPLES: usize = 200;

type Values = Result<BoxedStrategy<Value>, String>;

#[derive(Clone)]
pub(crate) struct Schema {
    root: Value,
    validator: Arc<jsonschema::Validator>,
}

/// Another crate in the build may enable `jsonschema`'s own HTTP and file retrievers.
struct NoRetrieval;

impl jsonschema::Retrieve for NoRetrieval {
    fn retrieve(
        &self,
        _: &jsonschema::Uri<String>,
    ) -> Result<Value, Box<dyn std::error::Error + Send + Sync>> {
        Err("only references within the schema are supported".into())
    }
}

impl Schema {
    pub(crate) fn new(root: &Value) -> Result<Self, String> {
        let options =
            jsonschema::options().should_validate_formats(true).with_retriever(NoRetrieval);
        let validator = options.build(root).map_err(|error| format!("invalid schema: {error}"))?;
        Ok(Self { root: root.clone(), validator: Arc::new(validator) })
    }

    /// Validates a value as it will be sent, with its placeholders replaced.
    pub(crate) fn check(&self, planned: &Value) -> Result<(), String> {
        let value = CallId::FIRST.fill(planned.clone());
        self.validator
            .validate(&value)
            .map_err(|error| format!("{error} at `{}`", error.instance_path()))
    }

    /// Returns a strategy for valid objects that contain the `fixed` fields.
    pub(crate) fn values(&self, fixed: &Map<String, Value>) -> Values {
        let constants: Map<_, _> =
            fixed.iter().map(|(name, value)| (name.clone(), json!({ "const": value }))).collect();
        let required: Vec<_> = fixed.keys().collect();
        let top = merged(
            self.root.clone(),
            &json!({ "type": "object", "properties": constants, "required": required }),
        );
        let candidates = Generator::new(&self.root).any(&top, "", 0)?;
        let mut problem = "the arguments are not an object".to_owned();
        let valid = samples(&candidates)
            .filter(Value::is_object)
            .find(|value| self.check(value).map_err(|error| problem = error).is_ok());
        let (valid, schema) = (valid.ok_or(problem)?, self.clone());
        // A filter would abort the sweep after too many rejections.
        let or_valid = move |value: Value| {
            if value.is_object() && schema.check(&value).is_ok() { value } else { valid.clone() }
        };
        Ok(candidates.prop_map(or_valid).boxed())
    }
}

/// Returns a fixed sequence of a strategy's values.
pub(crate) fn samples<S: Strategy>(values: &S) -> impl Iterator<Item = S::Value> {
    let mut runner = TestRunner::deterministic();
    (0..SAMPLES).filter_map(move |_| Some(values.new_tree(&mut runner).ok()?.current()))
}

pub(crate) fn simplest<S: Strategy>(values: &S) -> Option<S::Value> {
    let mut tree = values.new_tree(&mut TestRunner::deterministic()).ok()?;
    while tree.simplify() {}
    Some(tree.current())
}

/// Returns the simplest value for a part of `root`, without validating it.
pub(crate) fn example(root: &Value, part: &Value) -> Option<Value> {
    simplest(&Generator::new(root).any(part, "", 0).ok()?)
}

/// Returns the distinct strings that a part of `root` generates. Only an enumeration has several.
pub(crate) fn choices(root: &Value, part: &Value) -> Vec<Value> {
    let Ok(values) = Generator::new(root).any(part, "", 0) else { return Vec::new() };
    let mut found = Vec::new();
    for value in samples(&values).take_while(Value::is_string) {
        if !found.contains(&value) {
            found.push(value);
        }
    }
    found
}

struct Generator<'a> {
    root: &'a Value,
    visited: Cell<usize>,
}

impl<'a> Generator<'a> {
    fn new(root: &'a Value) -> Self {
        Self { root, visited: Cell::new(0) }
    }

    fn any(&self, schema: &Value, at: &str, depth: usize) -> Values {
        self.visited.set(self.visited.get() + 1);
        if depth > DEPTH_MAX || depth > 3 && self.visited.get() > SUBSCHEMAS_MAX {
            return Err(format!("`{at}` is recursive or too deeply nested"));
        }
        match Shape::of(self.root, schema) {
            Shape::Constants(values) => {
                // A plan is TOML, which has no null. Optional fields are omitted instead.
                let values = values.iter().filter(|value| !value.is_null());
                one_of(values.map(|value| Ok(Just(value.clone()).boxed())), at)
            }
            Shape::Same(schema) => self.any(&schema, at, depth + 1),
            Shape::Alternatives(all) => {
                one_of(all.iter().map(|one| self.any(one, at, depth + 1)), at)
            }
            Shape::Object => self.object(schema, at, depth),
            Shape::Array => self.array(schema, at, depth),
            Shape::Number(grid) => {
                Ok((0..=grid.span).prop_map(move |offset| grid.value(offset)).boxed())
            }
            Shape::Boolean => Ok((0..2_u8).prop_map(|number| json!(number == 1)).boxed()),
            Shape::String => Ok(Just(string(schema, at)?).boxed()),
            Shape::Nothing => one_of([], at),
            Shape::UnknownReference(reference) => {
                Err(format!("`{at}` has the unsupported reference `{reference}`"))
            }
        }
    }

    fn object(&self, schema: &Value, at: &str, depth: usize) -> Values {
        let required: Vec<_> =
            schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let mut properties = schema["properties"].as_object().cloned().unwrap_or_default();
        for name in &required {
            properties.entry(*name).or_insert_with(|| schema["additionalProperties"].clone());
        }
        let mut fields = Vec::new();
        for (name, field) in &properties {
            let at = if at.is_empty() { name.clone() } else { format!("{at}.{name}") };
            fields.push(match self.any(field, &at, depth + 1) {
                values if required.contains(&name.as_str()) => values?.prop_map(Some).boxed(),
                Ok(values) => option::of(values).boxed(),
                Err(_) => Just(None).boxed(),
            });
        }
        let object = move |values: Vec<Option<Value>>| {
            let fields = properties.keys().cloned().zip(values);
            fields.filter_map(|(name, value)| Some((name, value?))).collect::<Value>()
        };
        Ok(fields.prop_map(object).boxed())
    }

    fn array(&self, schema: &Value, at: &str, depth: usize) -> Values {
        if let Some(tuple) = schema["prefixItems"].as_array().or(schema["items"].as_array()) {
            let items: Result<Vec<_>, _> =
                tuple.iter().map(|item| self.any(item, at, depth + 1)).collect();
            return Ok(items?.prop_map(Value::from).boxed());
        }
        let required = count(schema, "minItems").unwrap_or(0);
        let max = count(schema, "maxItems")
            .unwrap_or(LENGTH_MAX)
            .min(required.clamp(ITEMS_MAX, LENGTH_MAX));
        if required > max {
            return Err(format!("`{at}` requires too many items"));
        }
        match self.any(&schema["items"], at, depth + 1) {
            Err(_) if required == 0 => Ok(Just(json!([])).boxed()),
            // A call with an empty list usually has no effect.
            items => Ok(vec(items?, required.max(1).min(max)..=max).prop_map(Value::from).boxed()),
        }
    }
}

/// Chooses among the alternatives that can be generated.
fn one_of(alternatives: impl IntoIterator<Item = Values>, at: &str) -> Values {
    let (usable, failed): (Vec<_>, Vec<_>) = alternatives.into_iter().partition(Result::is_ok);
    if usable.is_empty() {
        return failed.into_iter().next().unwrap_or_else(|| Err(format!("`{at}` allows no value")));
    }
    Ok(Union::new(usable.into_iter().flatten()).boxed())
}

/// Prefers a placeholder that names the call, because rules can recognise it in any response.
fn string(schema: &Value, at: &str) -> Result<Value, String> {
    if let Some(formatted) = formatted(schema, CALL) {
        return Ok(formatted.into());
    }
    let min = count(schema, "minLength").unwrap_or(0).min(LENGTH_MAX);
    let lengths = min..=count(schema, "maxLength").unwrap_or(LENGTH_MAX);
    let padding = "x".repeat(min.saturating_sub("agent-1-1".len()));
    let longest = format!("agent-1-10-10{padding}");
    let regex = schema["pattern"].as_str();
    let fits = |regex| {
        Schema::new(&json!({ "pattern": regex })).is_ok_and(|pattern| {
            [&longest, &format!("{CALL}{padding}")]
                .iter()
                .all(|text| pattern.check(&json!(text)).is_ok())
        })
    };
    if lengths.contains(&longest.len()) && regex.is_none_or(fits) {
        return Ok(if padding.is_empty() { padding } else { format!("{CALL}{padding}") }.into());
    }
    let regex = regex.unwrap_or("[A-Z]*");
    match pattern::nth_match(regex, &lengths, 0) {
        Some(_) => Ok(placeholder::matching(regex, &lengths).into()),
        None => Err(format!("`{at}` has an unsupported `pattern`: {}", json!(regex))),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::placeholder::NIL_UUID;

    fn drawn(schema: &Value) -> Result<Vec<Value>, String> {
        Ok(samples(&Schema::new(schema)?.values(&Map::new())?).collect())
    }

    #[test]
    fn arguments_match_the_schema() {
        let schema = json!({
            "type": "object",
            "required": ["card", "by", "lines"],
            "properties": {
                "card": { "$ref": "#/$defs/Card" },
                "by": { "type": "integer", "format": "uint64", "minimum": 1, "maximum": 9 },
                "lines": { "type": "array", "minItems": 1, "items": { "type": "string" } },
                "key": { "type": ["string", "null"], "format": "uuid" },
                "note": { "type": "string", "pattern": "^(?=z)[a-z]+$" },
            },
            "$defs": { "Card": { "oneOf": [{ "const": "travel" }, { "const": "office" }] } },
        });
        let drawn = drawn(&schema).unwrap();
        for arguments in &drawn {
            assert!(["travel", "office"].contains(&arguments["card"].as_str().unwrap()));
            assert!((1..=9).contains(&arguments["by"].as_i64().unwrap()));
            let lines = arguments["lines"].as_array().unwrap();
            assert!((1..=3).contains(&lines.len()) && lines.iter().all(|line| line == ""));
            assert!(arguments.get("key").is_none_or(|key| key == NIL_UUID));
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
    fn arguments_shrunk_beyond_the_schema_are_refused() {
        let schema = json!({
            "type": "object",
            "required": ["by"],
            "properties": {
                "by": { "type": "integer", "exclusiveMinimum": 0 },
                "card": { "enum": ["travel", "office"] },
                "lines": { "type": "array", "minItems": 1, "items": { "type": "integer", "maximum": 3 } },
            },
        });
        let allows = |arguments: Value| Schema::new(&schema).unwrap().check(&arguments).is_ok();
        assert!(allows(json!({ "by": 1, "card": "travel", "lines": [3] })));
        assert!(!allows(json!({ "by": 0 })));
        assert!(!allows(json!({ "card": "travel" })));
        assert!(!allows(json!({ "by": 1, "card": "t" })));
        assert!(!allows(json!({ "by": 1, "lines": [] })));
        assert!(!allows(json!({ "by": 1, "lines": [4] })));
    }

    #[test]
    fn an_unsupported_schema_is_named() {
        let with = |order: Value| {
            drawn(&json!({
                "type": "object",
                "required": ["orders"],
                "properties": { "orders": { "type": "object", "required": ["one"], "properties": { "one": order } } },
            }))
            .unwrap_err()
        };
        assert_eq!(
            with(json!({ "type": "string", "pattern": "^(?=z)" })),
            "`orders.one` has an unsupported `pattern`: \"^(?=z)\""
        );
        assert!(with(json!({ "$ref": "#/$defs/One" })).contains("/$defs/One"));
        assert!(with(json!({ "$ref": "urn:other" })).contains("urn:other"));
        assert!(with(json!({ "$ref": "#" })).ends_with("too deeply nested"));
        assert_eq!(with(json!(false)), "`orders.one` allows no value");
        assert!(
            with(json!({ "type": "integer", "minimum": 3, "maximum": 2 })).contains("orders.one")
        );
        assert!(with(json!({ "type": "array", "minItems": 1_u64 << 40 })).contains("orders.one"));
        assert!(
            with(json!({ "type": "integer", "not": { "minimum": 0 } })).contains("/orders/one")
        );
    }

    fn with_field(field: &Value) -> Value {
        json!({ "type": "object", "required": ["x"], "properties": { "x": field } })
    }

    #[test]
    fn every_constraint_is_met() {
        let fields = json!([
            { "type": "number", "minimum": 0.01 },
            { "type": "number", "exclusiveMinimum": 0, "exclusiveMaximum": 1 },
            { "type": "number", "minimum": 0.3, "multipleOf": 0.25 },
            { "type": "integer", "minimum": 1, "multipleOf": 500 },
            { "type": "integer", "maximum": -7 },
            { "type": "array", "minItems": 3, "uniqueItems": true, "items": { "enum": [1, 2, 3] } },
            { "type": "array", "minItems": 2, "prefixItems": [{ "type": "integer" }, { "type": "boolean" }] },
            { "allOf": [{ "type": "integer" }, { "minimum": 900 }] },
            { "required": ["a"], "properties": { "a": { "type": "integer" } }, "oneOf": [{ "required": ["b"] }, { "required": ["c"] }] },
        ]);
        for schema in fields.as_array().unwrap().iter().map(with_field) {
            let (validator, drawn) =
                (jsonschema::validator_for(&schema).unwrap(), drawn(&schema).unwrap());
            assert!(
                drawn.iter().all(|value| validator.is_valid(&CallId::FIRST.fill(value.clone()))),
                "{schema}"
            );
            assert!(drawn.iter().any(|value| *value != drawn[0]), "{schema}");
        }
    }

    #[test]
    fn constrained_strings_are_valid_and_unique() {
        let fields = json!([
            {}, { "minLength": 3, "maxLength": 3 }, { "minLength": 40 }, { "pattern": r"^ord_\d{6}$" },
            { "pattern": "^[A-Z]+$", "minLength": 20 }, { "format": "email" }, { "format": "uri" },
            { "format": "uuid" }, { "format": "hostname" },
        ]);
        for field in fields.as_array().unwrap() {
            let schema = with_field(
                &json!({ "type": "array", "minItems": 2, "maxItems": 2, "items": field }),
            );
            let (validator, planned) =
                (Schema::new(&schema).unwrap(), drawn(&schema).unwrap().remove(0));
            let mut seen = BTreeSet::new();
            for index in 0..9 {
                let value =
                    CallId { agent: 1 + index / 3, number: 1 + index % 3 }.fill(planned.clone());
                validator.check(&value).unwrap();
                seen.extend([value["x"][0].to_string(), value["x"][1].to_string()]);
            }
            assert_eq!(seen.len(), 18, "{field}");
        }
    }
}
