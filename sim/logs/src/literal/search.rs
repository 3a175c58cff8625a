//! The search for maps in a line, and the test of whether one is an event.

use holdover_events::event::line::Field;
use serde_json::Value;

use super::parser::{self, Error, Members, Parsed, is_name_letter};
use super::scalar::{self, QUOTES};
use crate::mapping::Mapping;
use crate::names::{self, Role};
use crate::problem::Problem;

/// Bounds the work for a line of unbalanced brackets, each of which is scanned to its end.
const FAILURES_MAX: usize = 16;

/// The result of [`rewrite`].
pub(crate) enum Rewritten {
    /// The text has no map that is an event.
    Unchanged,
    /// The text with JSON in place of such maps.
    Changed(String),
    /// The text ends inside a map, which is an event as far as it goes if `is_event`.
    Incomplete { is_event: bool },
    /// The text has an event that cannot be read.
    Unreadable,
}

pub(crate) fn unreadable() -> Problem {
    Problem::Unreadable(
        "it looks like an event, but is neither valid JSON nor a map in a supported syntax".into(),
    )
}

fn is_event_key(key: &str, mapping: &Mapping) -> bool {
    mapping.column(key) == Some(Field::Event)
}

fn has_event(value: &Value, mapping: &Mapping) -> bool {
    match value {
        Value::Object(members) => members
            .iter()
            .any(|(key, value)| is_event_key(key, mapping) || has_event(value, mapping)),
        Value::Array(items) => items.iter().any(|item| has_event(item, mapping)),
        _ => false,
    }
}

/// Returns whether text that could not be parsed gives a name under an event key.
fn mentions_event(text: &str, mapping: &Mapping) -> bool {
    text.match_indices([':', '=']).any(|(index, _)| {
        let before = text[..index].trim_end_matches(' ').trim_end_matches(QUOTES);
        let key = &before[before.trim_end_matches(is_name_letter).len()..];
        let value = text[index + 1..].trim_start_matches(['>', ' ', ':']);
        let word = value.split(|letter| !is_name_letter(letter)).next().unwrap_or_default();
        // Only Go's maps start with a square bracket, and their strings have no quotes.
        let is_string = value.starts_with(QUOTES) || text.starts_with('[') && !word.is_empty();
        is_event_key(key, mapping)
            && (is_string || mapping.ignores(word) || mapping.event(word).is_some())
    })
}

/// Returns whether a line has an event in a syntax that is recognised but not parsed: PHP's
/// `print_r` and `var_dump`, or an `OrderedDict` before Python 3.12.
fn is_unsupported(text: &str) -> bool {
    text.trim_start().starts_with("[event] => ")
        || text.trim() == "[\"event\"]=>"
        || text.contains("OrderedDict([") && text.contains("('event', '")
}

/// Returns whether the text before a map makes it part of a stack trace, or an argument in source code.
fn is_code(before: &str) -> bool {
    let line = before.rsplit('\n').next().unwrap_or_default();
    let is_indented = line.starts_with("    ");
    let call = line.rsplit_once('(').filter(|(_, arguments)| !arguments.contains(')'));
    let callee = call.and_then(|(head, _)| {
        head.rsplit(|letter: char| !letter.is_alphanumeric() && letter != '_').next()
    });
    let is_call = callee.is_some_and(|callee| {
        callee.starts_with(char::is_lowercase) && !["defaultdict", "mappingproxy"].contains(&callee)
    });
    is_call || is_indented && (line.trim_start().starts_with("at ") || before.contains("  File \""))
}

/// A map in a line.
struct Candidate<'a> {
    /// The length of the name before its bracket, as in `map[` or `Charged(`.
    name_bytes: usize,
    parsed: Parsed<'a, Members>,
}

/// Parses the map whose bracket starts `text`, if there is one.
fn candidate<'a>(before: &str, text: &'a str) -> Option<Candidate<'a>> {
    let name = &before[before.trim_end_matches(is_name_letter).len()..];
    let (name_bytes, content) = (name.len(), text[1..].trim_start());
    let has_braces = text.starts_with('{');
    if name == "map" && text.starts_with('[') {
        parser::spaced_key(content)?;
        return Some(Candidate { name_bytes, parsed: parser::spaced_map(text, 0) });
    }
    let is_record = name.starts_with(char::is_uppercase) || name == "namespace";
    if !has_braces && !is_record {
        return None;
    }
    if has_braces && content.is_empty() {
        return Some(Candidate { name_bytes, parsed: Err(Error::Incomplete) });
    }
    let (first_key, separator, value) = parser::key(content)?;
    let parsed = parser::map(text, 0);
    if separator == "=" {
        // logfmt pairs have no commas, or belong to one record with the pairs after the bracket.
        let is_logfmt = parsed.as_ref().is_ok_and(|(members, rest)| {
            let first = members.get(&first_key).and_then(Value::as_str).unwrap_or_default();
            members.len() == 1 && first.contains('=') && !value.starts_with(QUOTES)
                || rest.contains('=') && !rest.contains(['{', '('])
        });
        return (!is_logfmt && parsed != Err(Error::Invalid))
            .then_some(Candidate { name_bytes, parsed });
    }
    // A Go struct has no quotes, and no space before a value. Its strings may contain commas.
    let may_be_go = !value.starts_with(' ') || first_key.starts_with(char::is_uppercase);
    let members = parsed.as_ref().map_or(0, |(members, _)| members.len());
    let spaced = may_be_go.then(|| parser::spaced_map(text, 0).ok()).flatten();
    let spaced = spaced.filter(|(spaced, _)| {
        spaced.len() > members
            && !spaced.values().filter_map(Value::as_str).any(|text| text.starts_with(QUOTES))
    });
    has_braces.then(|| Candidate { name_bytes, parsed: spaced.map_or(parsed, Ok) })
}

/// Returns the length of the JSON object at the start of `text`.
fn json_length(text: &str) -> Result<usize, serde_json::Error> {
    let mut values = serde_json::Deserializer::from_str(text).into_iter::<serde::de::IgnoredAny>();
    values.next().transpose().map(|_| values.byte_offset())
}

/// Rewrites each map in `text` that is an event as JSON.
pub(crate) fn rewrite(text: &str, mapping: &Mapping) -> Rewritten {
    if is_unsupported(text) {
        return Rewritten::Unreadable;
    }
    let (mut rewritten, mut copied) = (String::new(), 0);
    let (mut index, mut failures) = (0, 0);
    while let Some(offset) = text[index..].find(['{', '[', '(', '=']) {
        let (before, rest) = text.split_at(index + offset);
        index += offset + 1;
        if let Some(value) = rest.strip_prefix('=') {
            // The value of a logfmt pair is searched once its quotes are removed.
            index += scalar::quoted(value).map_or(0, |(_, after)| value.len() - after.len());
            continue;
        }
        let json_key = parser::key(rest[1..].trim_start())
            .filter(|(_, separator, _)| *separator == ":" && rest.starts_with('{'))
            .filter(|_| rest[1..].trim_start().starts_with('"'));
        let found = match json_key.map(|(key, ..)| (names::role(&key), json_length(rest))) {
            // The decoder finds the end of JSON after a prefix only within one line.
            Some((_, Ok(length))) if before.trim().is_empty() || !rest[..length].contains('\n') => {
                index += length - 1;
                continue;
            }
            Some((_, Ok(length))) => serde_json::from_str(&rest[..length])
                .ok()
                .map(|members| Candidate { name_bytes: 0, parsed: Ok((members, &rest[length..])) }),
            // The decoder reads the items of a batch as they arrive.
            Some((Role::Batch, Err(error))) if error.is_eof() => break,
            Some((_, Err(error))) => {
                let error = if error.is_eof() { Error::Incomplete } else { Error::Invalid };
                Some(Candidate { name_bytes: 0, parsed: Err(error) })
            }
            None => candidate(before, rest),
        };
        let Some(Candidate { name_bytes, parsed }) = found else { continue };
        match parsed {
            Ok((members, after)) => {
                index = text.len() - after.len();
                let object = Value::Object(members);
                if has_event(&object, mapping) && !is_code(before) {
                    let head = &text[copied..(before.len() - name_bytes).max(copied)];
                    let space = if head.ends_with('=') { "" } else { " " };
                    rewritten.extend([head, space, &object.to_string(), " "]);
                    copied = index;
                }
            }
            Err(error) => {
                let is_event = mentions_event(rest, mapping) && !is_code(before);
                failures += 1;
                if error == Error::Incomplete {
                    return Rewritten::Incomplete { is_event: is_event || copied > 0 };
                } else if is_event {
                    return Rewritten::Unreadable;
                } else if failures == FAILURES_MAX {
                    break;
                }
            }
        }
    }
    if copied == 0 { Rewritten::Unchanged } else { Rewritten::Changed(rewritten + &text[copied..]) }
}
