//! One grammar for the maps that Python, JavaScript, Ruby, Go, Java and Rust print.
//!
//! No library parses these, because any object can print itself in any way. A value that is not
//! understood is therefore kept as text, up to the next separator outside brackets.

use serde_json::{Map, Value};

use super::scalar::{self, QUOTES};

const DEPTH_MAX: u8 = 32;

/// A longer key is prose.
const KEY_BYTES_MAX: usize = 200;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Error {
    /// The text ends inside the map.
    Incomplete,
    Invalid,
}

/// A result and the remaining text.
pub(super) type Parsed<'a, T> = Result<(T, &'a str), Error>;

pub(super) type Members = Map<String, Value>;

pub(super) fn is_name_letter(letter: char) -> bool {
    letter.is_alphanumeric() || matches!(letter, '_' | '.' | '-' | '$' | '@')
}

fn split_name(text: &str) -> (&str, &str) {
    text.split_at(text.find(|letter| !is_name_letter(letter)).unwrap_or(text.len()))
}

fn error_at(rest: &str) -> Error {
    if rest.trim_start().is_empty() { Error::Incomplete } else { Error::Invalid }
}

fn closer_of(text: &str) -> Option<char> {
    Some(['}', ']', ')']["{[(".find(text.chars().next()?)?])
}

/// Parses a key and its separator. Returns the key, the separator and the remaining text.
pub(super) fn key(text: &str) -> Option<(String, &str, &str)> {
    // Ruby's symbols start with a colon.
    let text = text.strip_prefix(':').unwrap_or(text);
    let (key, rest) = scalar::quoted(text).or_else(|| {
        // A key that is not a string: a number, a tuple, `UUID('..')` or an enum member.
        let mut rest = split_name(text).1;
        if rest.starts_with(['(', '[', '<']) {
            let head = (0..=KEY_BYTES_MAX.min(rest.len())).rev().find_map(|end| rest.get(..end))?;
            rest = &rest[group_length(head).ok()?..];
        }
        (rest.len() < text.len()).then(|| (text[..text.len() - rest.len()].into(), rest))
    })?;
    let rest = rest.trim_start_matches(' ');
    let separator = ["=>", ":", "="].into_iter().find(|separator| rest.starts_with(separator))?;
    let rest = &rest[separator.len()..];
    // These continue a path such as `Status::Paid`, or a URL.
    (separator != ":" || !rest.starts_with([':', '/'])).then_some((key, separator, rest))
}

/// Parses members between any brackets, separated by commas.
pub(super) fn map(text: &str, depth: u8) -> Parsed<'_, Members> {
    let closer = closer_of(text).filter(|_| depth < DEPTH_MAX).ok_or(Error::Invalid)?;
    let (mut members, mut rest) = (Members::new(), &text[1..]);
    loop {
        rest = rest.trim_start();
        // Celery and `reprlib` leave members out.
        if let Some(after) = rest.trim_start_matches("...").strip_prefix(closer) {
            return Ok((members, after));
        }
        let (name, _, after) = key(rest).ok_or(error_at(rest))?;
        let (value, after) = value(after.trim_start(), true, depth + 1)?;
        members.extend(value.map(|value| (name, value)));
        rest = after_item(after, closer)?;
    }
}

/// Skips the comma after an item, unless the item is the last.
fn after_item(text: &str, closer: char) -> Result<&str, Error> {
    let text = text.trim_start();
    text.strip_prefix(',').or(text.starts_with(closer).then_some(text)).ok_or(error_at(text))
}

/// Parses a list, a tuple or a set.
fn list(text: &str, depth: u8) -> Parsed<'_, Vec<Value>> {
    let closer = closer_of(text).filter(|_| depth < DEPTH_MAX).ok_or(Error::Invalid)?;
    let (mut items, mut rest) = (Vec::new(), &text[1..]);
    loop {
        rest = rest.trim_start();
        if let Some(after) = rest.strip_prefix(closer) {
            return Ok((items, after));
        }
        let (item, after) = value(rest, false, depth + 1)?;
        items.push(item.unwrap_or_default());
        rest = after_item(after, closer)?;
    }
}

/// Parses a value. The result is `None` if its content was not printed.
fn value(text: &str, is_member: bool, depth: u8) -> Parsed<'_, Option<Value>> {
    if let Some(string) = string(text.strip_prefix(':').unwrap_or(text)) {
        return Ok((Some(string.0.into()), string.1));
    }
    if text.starts_with(QUOTES) {
        return Err(Error::Invalid);
    }
    let (word, rest) = text.split_at(value_length(text, is_member)?);
    let word = word.trim_end();
    let value = scalar::bare(word).map(|bare| structured(word, depth).unwrap_or(bare));
    Ok((value, rest))
}

/// Parses a string, which `pprint` and Node may continue on further lines.
fn string(text: &str) -> Option<(String, &str)> {
    let (mut string, mut rest) = scalar::quoted(text)?;
    while let Some(next) = rest.trim_start_matches([' ', '+']).strip_prefix('\n')
        && let Some((more, after)) = scalar::quoted(next.trim_start())
    {
        string.push_str(&more);
        rest = after;
    }
    Some((string, rest))
}

/// Converts a whole value that is a collection, an enum member, a symbol or a wrapped value.
fn structured(word: &str, depth: u8) -> Option<Value> {
    fn whole<T: Into<Value>>(parsed: Parsed<'_, T>) -> Option<Value> {
        parsed.ok().filter(|(_, rest)| rest.is_empty()).map(|(value, _)| value.into())
    }
    if depth >= DEPTH_MAX {
        return None;
    }
    if word.starts_with("map[") {
        return whole(spaced_map(&word["map".len()..], depth));
    }
    if let Some(symbol) = word.strip_prefix(':') {
        return Some(symbol.into());
    }
    if let Some((name, inner)) = word.strip_prefix('<').and_then(|word| word.split_once(": ")) {
        // `<Status.PAID: 1>` has the value that `json.dumps` would write.
        let is_enum = name.contains('.') && split_name(name).1.is_empty();
        let inner = format!("{},", inner.strip_suffix('>').filter(|_| is_enum)?);
        return value(&inner, false, depth + 1).ok()?.0;
    }
    let (name, mut group) = split_name(word.trim_start_matches("[Object: null prototype] "));
    // Node puts the size of a `Map` or `Set` before its content.
    if let Some((size, content)) = group.strip_prefix('(').and_then(|rest| rest.split_once(") "))
        && size.parse::<u64>().is_ok()
    {
        group = content;
    }
    let group = group.trim_start();
    let content = group.get(1..)?.trim_start();
    let is_list = name.is_empty() && !group.starts_with('{');
    if !is_list && (key(content).is_some() || content == "}") {
        return whole(map(group, depth));
    }
    match whole(list(group, depth))? {
        // `UUID('..')`, `Decimal('..')` and `Some(7)` stand for their content.
        Value::Array(mut items) if !name.is_empty() && group.starts_with('(') => {
            items.pop().filter(|_| items.is_empty())
        }
        items => (name.is_empty() || group.starts_with('{')).then_some(items),
    }
}

/// Returns the length of the text before the comma or bracket that ends a value.
fn value_length(text: &str, is_member: bool) -> Result<usize, Error> {
    let mut index = 0;
    while let Some(letter) = text[index..].chars().next() {
        let rest = &text[index..];
        index += match letter {
            '}' | ']' | ')' => return Ok(index),
            ',' => {
                // The comma may be part of an error message.
                let next = rest[1..].trim_start();
                let is_end = next.is_empty() || next.starts_with(['}', ']', ')', '.']);
                if !is_member || is_end || key(next).is_some() {
                    return Ok(index);
                }
                1
            }
            '{' | '[' | '(' => group_length(rest)?,
            '<' if matches!(&text[..index], "" | "#") => group_length(rest)?,
            // A number and a string without a comma between them are two values.
            _ if QUOTES.contains(&letter) && text.starts_with(|first: char| first.is_numeric()) => {
                return Err(Error::Invalid);
            }
            _ => token_length(text, index, letter),
        };
    }
    Err(Error::Incomplete)
}

/// Returns the length of the string at `index`, or else that of the letter.
fn token_length(text: &str, index: usize, letter: char) -> usize {
    let before = &text[..index];
    let before = before.strip_suffix('b').unwrap_or(before);
    // An apostrophe within a word starts no string.
    let starts_string = QUOTES.contains(&letter) && !before.ends_with(char::is_alphanumeric);
    let string = starts_string.then(|| scalar::quoted(&text[index..])).flatten();
    string.map_or(letter.len_utf8(), |(_, rest)| text.len() - index - rest.len())
}

/// Returns the length of the text up to the bracket that closes its first character.
fn group_length(text: &str) -> Result<usize, Error> {
    let (opening, closing) = if text.starts_with('<') { ("<", ">") } else { ("{[(", "}])") };
    let (mut index, mut depth) = (0, 0_usize);
    while let Some(letter) = text[index..].chars().next() {
        let is_arrow = letter == '>' && text[..index].ends_with(['=', '-']);
        index += token_length(text, index, letter);
        if opening.contains(letter) {
            depth += 1;
        } else if closing.contains(letter) && !is_arrow {
            depth -= 1;
            if depth == 0 {
                return Ok(index);
            }
        }
    }
    Err(Error::Incomplete)
}

/// Returns the key at the start of `text` in Go's syntax, and the text after its colon.
pub(super) fn spaced_key(text: &str) -> Option<(&str, &str)> {
    let (name, rest) = split_name(text);
    // The hours of a time are not a key.
    let is_name = name.starts_with(|first: char| !first.is_numeric());
    Some((name, rest.strip_prefix(':').filter(|rest| is_name && !rest.starts_with("//"))?))
}

/// Parses Go's `[key:value key:value]` or `{Key:value Key:value}`, whose strings have no quotes.
pub(super) fn spaced_map(text: &str, depth: u8) -> Parsed<'_, Members> {
    // Go prints a map on one line.
    let (group, after) = text.split_at(group_length(text).map_err(|_| Error::Invalid)?);
    let (mut members, mut rest) = (Members::new(), &group[1..group.len() - 1]);
    while !rest.is_empty() {
        let (name, text) = spaced_key(rest).ok_or(Error::Invalid)?;
        let mut end = 0;
        while let Some(letter) = text[end..].chars().next() {
            end += match letter {
                ' ' if spaced_key(&text[end + 1..]).is_some() => break,
                '{' | '[' | '(' => group_length(&text[end..]).map_err(|_| Error::Invalid)?,
                _ => letter.len_utf8(),
            };
        }
        let word = &text[..end];
        let inner = word.strip_prefix("map").or(word.starts_with('{').then_some(word));
        let inner = inner.filter(|inner| inner.starts_with(['[', '{']) && depth < DEPTH_MAX);
        let value = match inner.map(|inner| spaced_map(inner, depth + 1)) {
            Some(Ok((inner, ""))) => inner.into(),
            _ => scalar::bare(word).unwrap_or_default(),
        };
        // One of the two is part of a string.
        if members.insert(name.into(), value).is_some() {
            return Err(Error::Invalid);
        }
        rest = text[end..].trim_start();
    }
    Ok((members, after))
}
