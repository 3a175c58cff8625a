//! A successful response for a schema. Unlike an argument, it has the optional fields, which clients read.
//!
//! Schemas that refer to each other can expand without bound. The fields beyond a limit are null or absent.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::keywords::{Shape, count, formatted, pay_for_expansion};
use super::pattern::{self, LENGTH_MAX};
use crate::size::{Budget, VALUE_BYTES};
use crate::words::{has_any, is_among};

/// Objects below this level have only their required fields, and empty lists.
const FULL_LEVELS: usize = 2;

/// These bound the expansion of schemas that refer to each other.
const DEPTH_MAX: usize = 32;
const SUBSCHEMAS_MAX: usize = 5_000;
const EXPANDED_BYTES_MAX: usize = 256 << 20;

/// The memory of one example.
pub(crate) const EXAMPLE_BYTES_MAX: usize = 4 << 20;

/// The total length of the different patterns that one example matches. Further strings ignore theirs.
const PATTERNS_BYTES_MAX: usize = 32 << 10;

/// Even a short pattern takes several attempts to match.
const PATTERN_BYTES_MIN: usize = 128;

/// A client polls for as long as a status is not one of these.
const FINAL_STATES: &str = "succeeded success completed complete done paid active ok sent open";

pub(crate) fn of(root: &Value, schema: &Value) -> Option<Value> {
    let is_free = schema.as_object().is_none_or(Map::is_empty);
    let mut writer = Writer {
        root,
        left: SUBSCHEMAS_MAX,
        expansion: Budget::of_bytes(EXPANDED_BYTES_MAX),
        output: Budget::of_bytes(EXAMPLE_BYTES_MAX),
        patterns: Budget::of_bytes(PATTERNS_BYTES_MAX),
        matches: BTreeMap::new(),
    };
    writer.any(schema, "", 0, 0).filter(|_| !is_free)
}

struct Writer<'a> {
    root: &'a Value,
    left: usize,
    expansion: Budget,
    output: Budget,
    patterns: Budget,
    /// The match for each pattern with its least and greatest length.
    matches: BTreeMap<(String, usize, usize), Option<String>>,
}

impl Writer<'_> {
    /// `level` counts the enclosing objects, and `depth` all enclosing schemas.
    fn any(&mut self, schema: &Value, name: &str, level: usize, depth: usize) -> Option<Value> {
        self.left = self.left.checked_sub(1).filter(|_| depth < DEPTH_MAX)?;
        let given = schema.get("example").or(schema["examples"].get(0)).or(schema.get("default"));
        if let Some(given) = given {
            return self.copy(given);
        }
        pay_for_expansion(&mut self.expansion, self.root, schema)?;
        match Shape::of(self.root, schema) {
            Shape::Constants(values) => {
                let is_final = |text: &str| is_among(&text.to_lowercase(), FINAL_STATES);
                let last = values.iter().find(|value| value.as_str().is_some_and(is_final));
                self.copy(last.or(values.first())?)
            }
            Shape::Same(schema) => self.any(&schema, name, level, depth + 1),
            Shape::Alternatives(all) => {
                all.iter().find_map(|one| self.any(one, name, level, depth + 1))
            }
            Shape::Object if level > 0 && schema["nullable"] == true => Some(Value::Null),
            Shape::Object => Some(self.object(schema, level, depth)),
            Shape::Array if level > FULL_LEVELS => Some(json!([])),
            Shape::Array => {
                Some(self.any(&schema["items"], name, level, depth + 1).into_iter().collect())
            }
            Shape::Number(grid) => Some(grid.value(0)),
            Shape::Boolean => Some(is_among(name, "ok success paid done active").into()),
            Shape::String => {
                let text = self.string(schema);
                self.output.spend(text.len())?;
                Some(text.into())
            }
            Shape::Nothing | Shape::UnknownReference(_) => None,
        }
    }

    fn copy(&mut self, value: &Value) -> Option<Value> {
        self.output.spend_on(value)?;
        Some(value.clone())
    }

    fn object(&mut self, schema: &Value, level: usize, depth: usize) -> Value {
        let required: BTreeSet<_> =
            schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
        let fields: BTreeMap<_, _> =
            schema["properties"].as_object().into_iter().flatten().collect();
        let fields = fields.into_iter().filter_map(|(name, field)| {
            let is_required = required.contains(name.as_str());
            if !is_required && level >= FULL_LEVELS {
                return None;
            }
            self.output.spend(2 * VALUE_BYTES + name.len())?;
            let value = if has_any(name, "error errors failure canceled cancelled cancellation") {
                is_required
                    .then(|| if field["type"] == "array" { json!([]) } else { Value::Null })?
            } else {
                self.any(field, name, level + 1, depth + 1).unwrap_or_default()
            };
            Some((name, value))
        });
        fields.collect()
    }

    fn string(&mut self, schema: &Value) -> String {
        const WORD: &str = "example";
        let min = count(schema, "minLength").unwrap_or(0).min(LENGTH_MAX);
        let max = count(schema, "maxLength").unwrap_or(LENGTH_MAX);
        let regex =
            schema["pattern"].as_str().or((!(min..=max).contains(&WORD.len())).then_some("x*"));
        formatted(schema, WORD)
            .or_else(|| self.first_match(regex?, min, max))
            .unwrap_or_else(|| WORD.into())
    }

    fn first_match(&mut self, regex: &str, min: usize, max: usize) -> Option<String> {
        let found = self.matches.entry((regex.into(), min, max)).or_insert_with(|| {
            self.patterns.spend(regex.len().max(PATTERN_BYTES_MIN))?;
            pattern::nth_match(regex, &(min..=max), 0)
        });
        found.clone()
    }
}
