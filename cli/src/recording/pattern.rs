//! Describes the place of a value in a text by its surroundings, as in `/orders/*/items/{}/`.
//!
//! `{}` or `{number}` is the value, and `*` a word that may differ in another run.
//! `matches` in `runtime.py` reads the same syntax.

use regex::Regex;

use super::shape;

const CONTEXT_BYTES_MAX: usize = 120;

/// A value that is this common and never fits is given up.
const ATTEMPTS_MAX: usize = 8;

pub(super) struct Pattern {
    pub(super) text: String,
    /// Which of the different values that match is meant. See [`position`].
    pub(super) position: isize,
}

/// The last of several is -1, because a new record is usually at one end of a list of any length.
pub(super) fn position(index: usize, count: usize) -> isize {
    if index > 0 && index + 1 == count { -1 } else { index.cast_signed() }
}

fn is_word(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || "-_%".contains(letter)
}

/// Finds `value` as a whole word, directly after `lead`.
pub(super) fn find(text: &str, lead: &str, value: &str) -> Option<Pattern> {
    let needle = format!("{lead}{value}");
    let starts = text.match_indices(&needle).map(|(start, _)| start + lead.len());
    let whole = starts.filter(|start| {
        !text[..*start].ends_with(is_word) && !text[start + value.len()..].starts_with(is_word)
    });
    whole.take(ATTEMPTS_MAX).find_map(|start| {
        let before = context(&text[..start]);
        if before.is_empty() && start > 0 {
            return None;
        }
        let after =
            text[start + value.len()..].chars().next().filter(|letter| "/.:)".contains(*letter));
        let place = if shape::is_number(value) { "{number}" } else { "{}" };
        let pattern = format!("{before}{place}{}", String::from_iter(after));
        let found = matches(&pattern, text);
        let index = found.iter().position(|other| *other == value)?;
        Some(Pattern { text: pattern, position: position(index, found.len()) })
    })
}

/// The end of `before`: the path of a URL, or else the last word with the punctuation after it.
fn context(before: &str) -> String {
    let is_usable =
        |byte: &u8| (byte.is_ascii_graphic() || *byte == b' ') && !b"*{}".contains(byte);
    let length = before.bytes().rev().take(CONTEXT_BYTES_MAX).take_while(is_usable).count();
    let before = &before[before.len() - length..];
    let link = before.rsplit([' ', '"', '\'', '<', '>', '(', '&', ';']).next().unwrap_or_default();
    let link = link.split_once("://").map_or(link, |(_, rest)| rest);
    let kept = if let Some(start) = link.find('/') {
        &link[start..]
    } else {
        &before
            [before.trim_end_matches(|letter| !is_word(letter)).trim_end_matches(is_word).len()..]
    };
    let generalise = |piece: &str| {
        let word = piece.trim_end_matches(|letter| !is_word(letter));
        if shape::is_number(word) || shape::is_generated(word) {
            format!("*{}", &piece[word.len()..])
        } else {
            piece.into()
        }
    };
    kept.split_inclusive(|letter| !is_word(letter)).map(generalise).collect()
}

fn matches<'a>(pattern: &str, text: &'a str) -> Vec<&'a str> {
    let slash = if pattern.contains("/{}") { "/" } else { "" };
    let value = format!(r#"([^\s"'<>&;,?#\\{slash}]+)"#);
    let source = regex::escape(pattern)
        .replace(r"\*", "[A-Za-z0-9_%-]+")
        .replace(r"\{\}", &value)
        .replace(r"\{number\}", "([0-9]+)");
    let Ok(regex) = Regex::new(&source) else { return Vec::new() };
    let mut seen = std::collections::BTreeSet::new();
    regex
        .captures_iter(text)
        .filter_map(|found| Some(found.get(1)?.as_str()))
        .filter(|value| seen.insert(*value))
        .collect()
}
