//! A work as plain data, and the places in it that can be changed.

use serde::Serialize;
use serde_json::Value;

/// A work as plain data: what can be shrunk, saved and read again. What is not there is left out.
///
/// ```
/// use std::collections::BTreeMap;
///
/// use holdover::plan::as_data;
///
/// #[derive(serde::Serialize)]
/// struct Shopping { buyers: u32, voucher: Option<String> }
///
/// let data = as_data(&Shopping { buyers: 2, voucher: None })?;
/// assert_eq!(data, serde_json::json!({ "buyers": 2 }));
/// assert!(as_data(&BTreeMap::from([((1, 2), "a key of two numbers")])).is_err());
/// # Ok::<(), String>(())
/// ```
///
/// # Errors
///
/// When it has something in it that data cannot be, such as a map whose keys are no text.
pub fn as_data<W: Serialize>(work: &W) -> Result<Value, String> {
    let mut data = serde_json::to_value(work)
        .map_err(|error| format!("a work has to be plain data, and this one is not: {error}"))?;
    leave_out_nothing(&mut data);
    Ok(data)
}

/// Leaves out every field that is `null`: an `Option` that is not there is read as `None`.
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

/// What stands at a place of a work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    List,
    Number,
    Text,
    /// A truth, a field with fields of its own.
    Other,
}

/// Every place of a work, from the outside in, as JSON pointers; but for the fields that are fixed.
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

/// Every field that is a number in all entries of a list: the list, and the field.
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
