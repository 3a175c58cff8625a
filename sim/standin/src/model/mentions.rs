//! The values that a user's message names, as "Refund order A7" does for `order_id`.
//!
//! A tool then works on the object that the test has prepared, and two requests have different effects.

use serde_json::Value;

use crate::words;

/// The words of a text, without the punctuation around them.
fn terms(text: &str) -> impl Iterator<Item = &str> {
    let terms = text.split([' ', '\n', '\t', '=', ':', '"']);
    let terms = terms.map(|term| term.trim_matches(|letter: char| !letter.is_alphanumeric()));
    terms.filter(|term| !term.is_empty())
}

/// The word with a digit that follows a field's name, or the name without its `id`.
pub(super) fn id<'a>(name: &str, text: &'a str) -> Option<&'a str> {
    let is_suffix = |word: &str| words::is_among(word, "id ids number");
    let mut parts = words::split(name);
    parts.pop_if(|last| is_suffix(last));
    let noun = parts.last()?;
    let terms: Vec<_> = terms(text).filter(|term| !is_suffix(&term.to_lowercase())).collect();
    let pair = terms.windows(2).find(|pair| {
        (pair[0].eq_ignore_ascii_case(noun) || pair[0].eq_ignore_ascii_case(name))
            && pair[1].contains(char::is_numeric)
    });
    pair.map(|pair| pair[1])
}

/// The [`id`] as an integer, if the schema allows it.
pub(super) fn number(schema: &Value, name: &str, text: &str) -> Option<Value> {
    let number: u32 = id(name, text)?.parse().ok()?;
    let value = f64::from(number);
    let bound = |keyword: &str| schema[keyword].as_f64();
    let is_allowed = bound("minimum").is_none_or(|least| value >= least)
        && bound("exclusiveMinimum").is_none_or(|least| value > least)
        && bound("maximum").is_none_or(|most| value <= most)
        && bound("exclusiveMaximum").is_none_or(|most| value < most)
        && bound("multipleOf").is_none();
    is_allowed.then(|| number.into())
}

pub(super) fn address(text: &str, index: usize) -> Option<&str> {
    terms(text).filter(|term| term.contains('@') && term.contains('.')).nth(index)
}

/// The only value of an enumeration that the text has. A text with several lists the options.
pub(super) fn constant<'a>(values: &'a [Value], text: &str) -> Option<&'a Value> {
    let text = text.to_lowercase();
    let mut found = values.iter().filter(|value| {
        value.as_str().is_some_and(|value| words::contains_whole(&text, &value.to_lowercase()))
    });
    let first = found.next()?;
    found.next().is_none().then_some(first)
}
