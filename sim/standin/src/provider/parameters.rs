//! Gives the parameters of a request the types of a catalog. A form has only text, so `94107` may be a postal code.

use serde_json::{Map, Value};

use super::catalog::Types;
use super::refusal::{Refusable, Refusal};
use crate::words::{self, is_among};

/// Sums and products of smaller numbers are checked where they are made.
const INTEGER_MAX: u64 = 999_999_999_999;

/// These bound what objects and their events copy.
const ITEMS_MAX: usize = 250;
const TEXT_BYTES_MAX: usize = 40_000;
const DEPTH_MAX: usize = 12;

/// The text of a field, or nothing.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// The number in a field, or 0.
pub(super) fn integer(value: &Value) -> i64 {
    value.as_i64().unwrap_or_default()
}

/// The items of a list, or none.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// The first of some fields that is set.
pub(super) fn first<const N: usize>(values: [&Value; N]) -> &Value {
    values.into_iter().find(|value| !value.is_null()).unwrap_or(&Value::Null)
}

/// The fields with these names that an object has.
pub(super) fn pick(object: &Value, names: &str) -> Value {
    let fields =
        names.split_whitespace().filter_map(|name| Some((name, object.get(name)?.clone())));
    fields.collect()
}

pub(super) fn require(parameters: &Value, names: &str) -> Refusable<()> {
    match names.split_whitespace().find(|name| parameters[name].is_null()) {
        Some(name) => Err(Refusal::missing_parameter(name)),
        None => Ok(()),
    }
}

/// An empty text becomes null, which unsets a field.
pub(super) fn typed(types: &Types, fields: &Value) -> Refusable {
    object(types, "", fields, 0)
}

fn wrong(name: &str, expected: &str) -> Refusal {
    let code = if expected == "an integer" { "parameter_invalid_integer" } else { "" };
    Refusal::invalid(code, name, &format!("Invalid {name:.100}: expected {expected}."))
}

fn object(types: &Types, name: &str, value: &Value, depth: usize) -> Refusable {
    let mut fields = Map::new();
    for key in types.records.get(name).into_iter().flat_map(|keys| keys.split_whitespace()) {
        fields.insert(key.into(), Value::Null);
    }
    for (key, child) in words::children(value) {
        if name != "metadata" && is_among(&key, &types.dropped) {
            continue;
        }
        let field =
            if name == "metadata" { string(&key, child)? } else { any(types, &key, child, depth)? };
        fields.insert(key, field);
    }
    if fields.len() > ITEMS_MAX {
        return Err(wrong(name, &format!("at most {ITEMS_MAX} fields")));
    }
    Ok(fields.into())
}

fn any(types: &Types, name: &str, value: &Value, depth: usize) -> Refusable {
    if depth > DEPTH_MAX {
        return Err(wrong(name, &format!("at most {DEPTH_MAX} levels")));
    }
    let is_list = is_among(name, &types.list);
    let is_object = is_among(name, &types.object);
    match value {
        Value::Null => Ok(Value::Null),
        Value::String(text) if text.is_empty() => Ok(Value::Null),
        // The keys of metadata may count from 0.
        Value::Array(_) if name == "metadata" => object(types, name, value, depth + 1),
        Value::Array(_) if is_object => Err(wrong(name, "an object")),
        Value::Object(_) if !is_list => object(types, name, value, depth + 1),
        Value::Array(_) | Value::Object(_) => {
            if words::children(value).count() > ITEMS_MAX {
                return Err(wrong(name, &format!("at most {ITEMS_MAX} items")));
            }
            words::children(value).map(|(_, item)| any(types, "", item, depth + 1)).collect()
        }
        _ if is_list => Err(wrong(name, "a list")),
        _ if is_object => Err(wrong(name, "an object")),
        _ => scalar(types, name, value),
    }
}

fn scalar(types: &Types, name: &str, value: &Value) -> Refusable {
    let given = words::text(value);
    let number = given.parse::<i64>().ok().filter(|number| number.unsigned_abs() <= INTEGER_MAX);
    if is_among(name, &types.integer) {
        number.map(Into::into).ok_or_else(|| wrong(name, "an integer"))
    } else if is_among(name, &types.integer_or_word) {
        number.map_or_else(|| string(name, value), |number| Ok(number.into()))
    } else if is_among(name, &types.boolean) {
        let flag = given.to_ascii_lowercase().parse::<bool>();
        flag.map(Into::into).map_err(|_| wrong(name, "true or false"))
    } else if is_among(name, &types.lower_case) {
        string(name, &given.to_ascii_lowercase().into())
    } else {
        string(name, value)
    }
}

fn string(name: &str, value: &Value) -> Refusable {
    let given = words::text(value);
    if value.is_object() || value.is_array() {
        Err(wrong(name, "a string"))
    } else if given.len() > TEXT_BYTES_MAX {
        Err(wrong(name, &format!("at most {TEXT_BYTES_MAX} bytes")))
    } else if given.is_empty() || value.is_null() {
        Ok(Value::Null)
    } else {
        Ok(given.into())
    }
}

/// The parameters with these names, which are about to become fields.
pub(super) fn accepted(types: &Types, parameters: &Value, names: &str) -> Refusable {
    let fields = pick(parameters, names);
    for (name, field) in words::children(&fields) {
        let may_nest = is_among(&name, &types.object) || is_among(&name, &types.list);
        if (field.is_object() || field.is_array()) && !may_nest {
            return Err(wrong(&name, "a single value"));
        }
    }
    Ok(fields)
}
