//! Workloads as JSON values, and the parts that shrinking and mutation may change.

use serde::Serialize;
use serde_json::Value;

/// Converts a workload to a JSON value, omitting fields that are `None`.
///
/// # Errors
///
/// Fails if JSON cannot represent the workload, such as a map with tuples as keys.
pub fn as_data<W: Serialize>(work: &W) -> Result<Value, String> {
    let mut data = serde_json::to_value(work)
        .map_err(|error| format!("the workload cannot be serialized as plain data: {error}"))?;
    leave_out_nothing(&mut data);
    Ok(data)
}

/// Removes `null` fields, which TOML cannot represent. A missing `Option` is read as `None`.
fn leave_out_nothing(data: &mut Value) {
    match data {
        Value::Object(fields) => {
            fields.retain(|_, value| !value.is_null());
            fields.values_mut().for_each(leave_out_nothing);
        }
        Value::Array(items) => items.iter_mut().for_each(leave_out_nothing),
        _ => {}
    }
}

/// The type of a value within a workload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    List,
    Number,
    Text,
    /// A boolean, an object or `null`.
    Other,
}

/// Returns a JSON pointer to every value outside the `fixed` fields, outermost first.
pub(crate) fn places(work: &Value, fixed: &[String]) -> Vec<(String, Kind)> {
    fn visit(value: &Value, at: &str, places: &mut Vec<(String, Kind)>) {
        let kind = match value {
            Value::Array(_) => Kind::List,
            Value::Number(_) => Kind::Number,
            Value::String(_) => Kind::Text,
            _ => Kind::Other,
        };
        places.push((at.to_owned(), kind));
        match value {
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    visit(item, &format!("{at}/{index}"), places);
                }
            }
            Value::Object(fields) => {
                for (name, value) in fields {
                    let name = name.replace('~', "~0").replace('/', "~1");
                    visit(value, &format!("{at}/{name}"), places);
                }
            }
            _ => {}
        }
    }
    let mut places = Vec::new();
    visit(work, "", &mut places);
    let is_fixed = |at: &str| {
        fixed.iter().any(|field| {
            at.strip_prefix('/')
                .and_then(|at| at.strip_prefix(field.as_str()))
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        })
    };
    places.retain(|(at, _)| !is_fixed(at));
    places
}

/// Returns a `(list, field)` pair for each field that is a number in every entry of a list.
pub(crate) fn columns(work: &Value, fixed: &[String]) -> Vec<(String, String)> {
    let mut columns = Vec::new();
    for (list, kind) in places(work, fixed) {
        let Some(Value::Array(items)) = work.pointer(&list).filter(|_| kind == Kind::List) else {
            continue;
        };
        let fields = items.first().and_then(Value::as_object).into_iter().flatten();
        let is_column = |(name, _): &(&String, &Value)| {
            items.iter().all(|item| item.get(name.as_str()).is_some_and(Value::is_number))
        };
        columns.extend(fields.filter(is_column).map(|(name, _)| (list.clone(), name.clone())));
    }
    columns
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;

    #[test]
    fn null_fields_are_omitted_and_tuple_keys_rejected() {
        let work = json!([{ "buyers": 2, "voucher": null }]);
        assert_eq!(as_data(&work), Ok(json!([{ "buyers": 2 }])));
        assert!(as_data(&BTreeMap::from([((1, 2), 3)])).is_err());
    }
}
