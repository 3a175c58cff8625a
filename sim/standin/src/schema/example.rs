//! A successful response for a schema. Unlike an argument, it has the optional fields, which clients read.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::keywords::{Shape, count, formatted};
use super::pattern::{self, LENGTH_MAX};
use crate::words::{has_any, is_among};

/// Objects below this level have only their required fields, and empty lists.
const FULL_LEVELS: usize = 2;

/// These bound the expansion of schemas that refer to each other.
const DEPTH_MAX: usize = 32;
const SUBSCHEMAS_MAX: usize = 5_000;

/// A client polls for as long as a status is not one of these.
const FINAL_STATES: &str = "succeeded success completed complete done paid active ok sent open";

pub(crate) fn of(root: &Value, schema: &Value) -> Option<Value> {
    let is_free = schema.as_object().is_none_or(Map::is_empty);
    Writer { root, left: SUBSCHEMAS_MAX }.any(schema, "", 0, 0).filter(|_| !is_free)
}

struct Writer<'a> {
    root: &'a Value,
    left: usize,
}

impl Writer<'_> {
    /// `level` counts the enclosing objects, and `depth` all enclosing schemas.
    fn any(&mut self, schema: &Value, name: &str, level: usize, depth: usize) -> Option<Value> {
        self.left = self.left.checked_sub(1).filter(|_| depth < DEPTH_MAX)?;
        let given = schema.get("example").or(schema["examples"].get(0)).or(schema.get("default"));
        if let Some(given) = given {
            return Some(given.clone());
        }
        match Shape::of(self.root, schema) {
            Shape::Constants(values) => {
                let is_final = |text: &str| is_among(&text.to_lowercase(), FINAL_STATES);
                let last = values.iter().find(|value| value.as_str().is_some_and(is_final));
                last.or(values.first()).cloned()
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
            Shape::String => Some(string(schema).into()),
            Shape::Nothing | Shape::UnknownReference(_) => None,
        }
    }

    fn object(&mut self, schema: &Value, level: usize, depth: usize) -> Value {
        let required = || schema["required"].as_array().into_iter().flatten();
        let fields: BTreeMap<_, _> =
            schema["properties"].as_object().into_iter().flatten().collect();
        let fields = fields.into_iter().filter_map(|(name, field)| {
            let is_required = required().any(|one| one == name);
            let value = if has_any(name, "error errors failure canceled cancelled cancellation") {
                is_required
                    .then(|| if field["type"] == "array" { json!([]) } else { Value::Null })?
            } else if is_required || level < FULL_LEVELS {
                self.any(field, name, level + 1, depth + 1).unwrap_or_default()
            } else {
                return None;
            };
            Some((name, value))
        });
        fields.collect()
    }
}

fn string(schema: &Value) -> String {
    const WORD: &str = "example";
    let min = count(schema, "minLength").unwrap_or(0).min(LENGTH_MAX);
    let lengths = min..=count(schema, "maxLength").unwrap_or(LENGTH_MAX);
    let regex = schema["pattern"].as_str().or((!lengths.contains(&WORD.len())).then_some("x*"));
    formatted(schema, WORD)
        .or_else(|| pattern::nth_match(regex?, &lengths, 0))
        .unwrap_or_else(|| WORD.into())
}
