//! Takes JSON, text and binary data apart into the values that are compared.

use std::hash::{DefaultHasher, Hasher as _};

use serde_json::Value;

use super::compression;
use crate::comparison::replace_words;
use crate::text::has_digit;

/// The path of the lines of a text, and those of the size and the hash of other data.
pub(crate) const LINES: &str = "lines[]";
pub(crate) const SIZE: &str = "size in bytes";
const HASH: &str = "hash of the bytes";

/// The start of the value that stands for binary data.
const HASH_MARK: &str = "binary data 0x";

pub(super) const SEPARATORS: [char; 4] = [':', '/', '.', '|'];

/// A part of a name with this many characters and capitals is a random token.
const TOKEN_CHARS_MIN: usize = 16;
const TOKEN_CAPITALS_MIN: usize = 5;

/// One value of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Leaf {
    /// Such as `items[].price`.
    pub path: String,
    pub value: String,
    /// Whether the user has declared that this value records a failure, or waits for a person.
    pub is_declared: bool,
}

impl Leaf {
    pub(crate) fn new(path: &str, value: impl Into<String>) -> Self {
        Self { path: path.into(), value: value.into(), is_declared: false }
    }
}

/// A name with `*` in the place of its ids, as in `order:*:items`.
pub(crate) fn pattern(name: &str) -> String {
    let mut pattern = String::new();
    for piece in name.split_inclusive(SEPARATORS) {
        let part = piece.trim_end_matches(SEPARATORS);
        let capitals = part.chars().filter(char::is_ascii_uppercase).count();
        let is_mixed = capitals >= TOKEN_CAPITALS_MIN || capitals > 0 && has_digit(part);
        if part.len() >= TOKEN_CHARS_MIN && is_mixed && part.contains(char::is_lowercase) {
            pattern.push('*');
        } else {
            pattern += &replace_words(part, has_digit);
        }
        pattern += &piece[part.len()..];
    }
    if pattern.is_empty() { "\"\"".into() } else { pattern }
}

/// The leaves of a file or a body.
pub(super) fn of_document(bytes: &[u8]) -> Vec<Leaf> {
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    let mut leaves = Vec::new();
    if let Ok(document) = serde_json::from_slice(bytes) {
        add_json("", &document, &mut leaves);
    } else if let Some(text) = as_text(bytes) {
        for line in text.lines().filter(|line| !line.trim().is_empty()) {
            add_text(LINES, line, &mut leaves);
        }
    } else {
        leaves = of_binary(bytes);
    }
    leaves
}

pub(super) fn of_binary(bytes: &[u8]) -> Vec<Leaf> {
    vec![Leaf::new(SIZE, bytes.len().to_string()), Leaf::new(HASH, hash(bytes))]
}

fn hash(bytes: &[u8]) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(bytes);
    format!("{HASH_MARK}{:08x}", hasher.finish() >> 32)
}

pub(crate) fn is_hash(value: &str) -> bool {
    value.starts_with(HASH_MARK)
}

pub(super) fn as_text(bytes: &[u8]) -> Option<&str> {
    str::from_utf8(bytes).ok().filter(|text| !text.contains('\0'))
}

pub(crate) fn add_value(path: &str, bytes: &[u8], leaves: &mut Vec<Leaf>) {
    let plain = compression::unpack(bytes).and_then(Result::ok);
    let bytes = plain.as_deref().unwrap_or(bytes);
    match as_text(bytes) {
        Some(text) => add_text(path, text, leaves),
        None => leaves.push(Leaf::new(path, hash(bytes))),
    }
}

fn add_text(path: &str, text: &str, leaves: &mut Vec<Leaf>) {
    if text.starts_with(['{', '['])
        && let Ok(document) = serde_json::from_str(text)
    {
        add_json(path, &document, leaves);
    } else {
        leaves.push(Leaf::new(path, text));
    }
}

pub(super) fn add_json(path: &str, document: &Value, leaves: &mut Vec<Leaf>) {
    let own = if path.is_empty() { "value" } else { path };
    match document {
        Value::Object(fields) => {
            let dot = if path.is_empty() { "" } else { "." };
            for (name, value) in fields {
                add_json(&format!("{path}{dot}{}", pattern(name)), value, leaves);
            }
        }
        Value::Array(items) => {
            // A list in a list is a row, whose places are its columns.
            let is_row = path.ends_with("[]");
            for (index, item) in items.iter().enumerate() {
                let path = if is_row { format!("{path}[{index}]") } else { format!("{path}[]") };
                add_json(&path, item, leaves);
            }
        }
        Value::String(text) => add_text(own, text, leaves),
        Value::Null | Value::Bool(_) | Value::Number(_) => {
            leaves.push(Leaf::new(own, document.to_string()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(leaves: &[Leaf]) -> Vec<String> {
        leaves.iter().map(|leaf| format!("{}={}", leaf.path, leaf.value)).collect()
    }

    #[test]
    fn a_pattern_has_no_ids() {
        for (name, expected) in [
            ("order:17:items", "order:*:items"),
            ("user:ann", "user:ann"),
            ("task-5f0c2a9e-abcd-4bbb-8ccc-41d7b3c8aa00", "task-*"),
            ("sess:Vx-StGXR_ZjdHiB-myT", "sess:*"),
            ("/data/report-7.csv", "/data/report-*.csv"),
            ("totalAmountInCents", "totalAmountInCents"),
        ] {
            assert_eq!(pattern(name), expected);
        }
    }

    #[test]
    fn json_is_opened_wherever_it_is() {
        let document = br#"{"a": [{"b": 1}, {"b": null}], "c": "{\"7\": true}", "d": [[1, "x"]]}"#;
        assert_eq!(
            lines(&of_document(document)),
            ["a[].b=1", "a[].b=null", "c.*=true", "d[][0]=1", "d[][1]=x"]
        );
        assert_eq!(lines(&of_document(b"{\"a\":1}\nb\n")), ["lines[].a=1", "lines[]=b"]);
    }
}
