//! The text forms of values.

use super::lexer::quoted_length;

/// The content of a quoted string. `escape` translates the character after a backslash, if that is special.
pub(super) fn unquoted(quoted: &str, escape: Option<fn(char) -> char>) -> String {
    let mut rest = quoted.chars();
    let quote = rest.next();
    let mut text = String::new();
    while let Some(next) = rest.next() {
        text.extend(match escape {
            Some(escape) if next == '\\' => rest.next().map(escape),
            _ if Some(next) == quote => rest.next(),
            _ => Some(next),
        });
    }
    text
}

/// The escapes that drivers write.
pub(super) fn control_character(escaped: char) -> char {
    match escaped {
        '0' => '\0',
        'b' => '\x08',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'Z' => '\x1a',
        other => other,
    }
}

/// A UUID as PostgreSQL prints it. psycopg sends one without hyphens.
pub(crate) fn uuid(text: &str) -> Option<String> {
    let mut digits = text.replace('-', "").to_ascii_lowercase();
    if digits.len() != 32 || !digits.is_ascii() {
        return None;
    }
    for at in [20, 16, 12, 8] {
        digits.insert(at, '-');
    }
    Some(digits)
}

/// A boolean as PostgreSQL prints it.
pub(crate) fn boolean(text: &str) -> Option<String> {
    match &*text.to_ascii_lowercase() {
        "t" | "true" | "1" => Some("t".into()),
        "f" | "false" | "0" => Some("f".into()),
        _ => None,
    }
}

/// Converts a value, or each element of an array.
pub(crate) fn converted(text: &str, convert: fn(&str) -> Option<String>) -> Option<String> {
    match elements(text) {
        Some(elements) => Some(array(elements.into_iter().map(|element| convert(&element?)))),
        None => convert(text),
    }
}

/// An array as PostgreSQL prints it.
pub(crate) fn array(elements: impl IntoIterator<Item = Option<String>>) -> String {
    let print = |element: Option<String>| {
        let Some(text) = element else { return "NULL".into() };
        let is_special = |c: char| c.is_ascii_whitespace() || "{},\"\\".contains(c);
        if text.is_empty() || text.eq_ignore_ascii_case("NULL") || text.contains(is_special) {
            format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
        } else {
            text
        }
    };
    format!("{{{}}}", elements.into_iter().map(print).collect::<Vec<_>>().join(","))
}

/// The elements of an array, of all its dimensions.
pub(super) fn elements(array: &str) -> Option<Vec<Option<String>>> {
    let mut rest = array.strip_prefix('{')?;
    let mut elements = Vec::new();
    loop {
        rest = rest.trim_start_matches(['{', '}', ',', ' ']);
        if rest.is_empty() {
            return Some(elements);
        }
        let element;
        if rest.starts_with('"') {
            (element, rest) = rest.split_at(quoted_length(rest.as_bytes(), true));
            elements.push(Some(unquoted(element, Some(|escaped| escaped))));
        } else {
            (element, rest) = rest.split_at(rest.find([',', '}'])?);
            elements.push((!element.eq_ignore_ascii_case("NULL")).then(|| element.trim().into()));
        }
    }
}
