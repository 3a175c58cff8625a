//! The conventions by which APIs name operations, fields and objects.

use std::collections::BTreeMap;

pub use holdover_wire::field_name::split;
pub use holdover_wire::id_name;
use serde_json::Value;

/// The digits of a number that a stand-in has issued. It fits a signed 32-bit integer.
const NUMBER_DIGITS: usize = 9;

/// Whether a list, separated by spaces, has a word.
pub fn is_among(word: &str, list: &str) -> bool {
    list.split_whitespace().any(|listed| listed == word)
}

/// Whether a name has any word of such a list.
pub fn has_any(name: &str, list: &str) -> bool {
    split(name).iter().any(|word| is_among(word, list))
}

/// The runs of letters and digits in a text.
pub fn tokens(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|token| !token.is_empty())
}

/// Whether a text has a value that is not part of a longer word or number, as `job-1` is in `job-1-2`.
pub fn contains_whole(text: &str, value: &str) -> bool {
    !value.is_empty()
        && text.match_indices(value).any(|(start, _)| {
            let after = &text[start + value.len()..];
            let counter = after.strip_prefix('-').filter(|rest| rest.starts_with(char::is_numeric));
            !text[..start].ends_with(char::is_alphanumeric)
                && !after.starts_with(char::is_alphanumeric)
                && counter.is_none()
        })
}

/// The numbers in a text that a stand-in may have issued. An id has one, whatever its format.
pub fn numbers(text: &str) -> impl Iterator<Item = u32> {
    let runs = text.split(|letter: char| !letter.is_ascii_digit());
    runs.filter_map(|run| run.get(run.len().checked_sub(NUMBER_DIGITS)?..)?.parse().ok())
}

/// Whether a segment of a path is a value, rather than a name such as `v1`, `v2beta1` or `oauth2`.
pub(crate) fn is_id(segment: &str) -> bool {
    let is_version = segment.strip_prefix('v').is_some_and(|rest| {
        let rest = rest.replace("alpha", "").replace("beta", "");
        rest.len() <= 4 && rest.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.')
    });
    let capitals = segment.chars().filter(char::is_ascii_uppercase).count();
    let is_random = segment.len() >= 8 && 3 * capitals >= segment.len();
    !is_version
        && segment != "oauth2"
        && (is_random || segment.contains(|letter: char| letter.is_ascii_digit() || letter == '@'))
}

pub(crate) fn is_plural(segment: &str) -> bool {
    !is_id(segment) && (segment.ends_with('s') && !segment.ends_with("us") || segment == "children")
}

/// A value as text, so that `7` in JSON equals `7` in a form.
pub(crate) fn text(value: &Value) -> String {
    if let Value::String(text) = value {
        return text.clone();
    }
    // The order of a `Map` depends on a feature of `serde_json` that any crate can enable.
    let mut sorted = value.clone();
    sorted.sort_all_objects();
    sorted.to_string()
}

/// The leaves of a value, by their dotted paths. A value without fields is called `body`.
pub fn leaves(value: &Value) -> BTreeMap<String, String> {
    let (mut found, mut open) = (BTreeMap::new(), vec![(String::new(), value)]);
    while let Some((path, value)) = open.pop() {
        let below = |key: &str| if path.is_empty() { key.into() } else { format!("{path}.{key}") };
        match value {
            Value::Object(fields) if !fields.is_empty() || path.is_empty() => {
                open.extend(fields.iter().map(|(key, field)| (below(key), field)));
            }
            Value::Array(items) if !items.is_empty() => {
                open.extend((0_u32..).zip(items).map(|(at, item)| (below(&at.to_string()), item)));
            }
            _ => _ = found.insert(if path.is_empty() { "body".into() } else { path }, text(value)),
        }
    }
    found
}

/// The fields of an object with their keys, or the items of an array with their indices.
pub(crate) fn children(value: &Value) -> impl Iterator<Item = (String, &Value)> {
    let fields = value.as_object().into_iter().flatten().map(|(key, field)| (key.clone(), field));
    let items = value.as_array().into_iter().flatten().enumerate();
    fields.chain(items.map(|(index, item)| (index.to_string(), item)))
}

/// Follows a dotted path. A key may itself contain dots.
pub(crate) fn lookup<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    let step = |value: &'a Value, key: &str| {
        value.get(key).or_else(|| value.get(key.parse::<usize>().ok()?))
    };
    value.get(path).or_else(|| path.split('.').try_fold(value, step))
}
