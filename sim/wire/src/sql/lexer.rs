//! PostgreSQL's lexical structure, as far as it separates values from the rest of a query.
//!
//! A value must never reach a label, so the rules for strings and comments are PostgreSQL's own. The
//! small lexer crates follow other dialects there.

/// Stands for a literal.
pub(super) const VALUE: &str = "?";

/// Splits a query into words and punctuation, without comments and with `?` for each literal. A qualified
/// name is one word.
pub(super) fn words(query: &str) -> Vec<String> {
    split(query, |_| VALUE)
}

/// Like [`words`], but with each literal as it is written. These words must never reach a label.
pub(super) fn words_with_values(query: &str) -> Vec<String> {
    split(query, |literal| literal)
}

fn split(query: &str, word_for_literal: fn(&str) -> &str) -> Vec<String> {
    let (mut rest, mut words) = (query, Vec::<String>::new());
    // A string continues in the next one after a line break, with its own treatment of backslashes.
    let mut continues_escapes = false;
    while let Some(first) = rest.chars().next() {
        if let Some(length) = space_length(rest) {
            rest = &rest[length..];
            continue;
        }
        let has_escapes = rest.starts_with("E'")
            || rest.starts_with("e'")
            || (continues_escapes && first == '\'');
        continues_escapes = has_escapes;
        let (length, word) = match literal_length(rest, has_escapes) {
            Some(length) => (length, word_for_literal(&rest[..length]).to_owned()),
            None if first == '"' || first == '$' || is_name_start(first) => name(rest),
            None => {
                let length = rest.find(|c| !"+*/<>=~!@#%^&|:".contains(c)).unwrap_or(rest.len());
                let length = rest[..length].find("/*").unwrap_or(length).max(first.len_utf8());
                (length, rest[..length].to_owned())
            }
        };
        if word != VALUE || words.last() != Some(&word) {
            words.push(word);
        }
        rest = &rest[length..];
    }
    words
}

/// Joins words with uniform spacing.
pub(super) fn join(words: &[&str]) -> String {
    let mut text = String::new();
    for (index, word) in words.iter().enumerate() {
        let previous = index.checked_sub(1).map(|index| words[index]);
        let is_attached = previous.is_none_or(|previous| {
            let is_call = *word == "(" && previous.contains(char::is_lowercase);
            is_call
                || ["(", "[", "::"].contains(&previous)
                || [")", "]", "[", ",", "::"].contains(word)
        });
        text.extend([if is_attached { "" } else { " " }, word]);
    }
    text
}

pub(super) fn is_name_start(c: char) -> bool {
    c.is_ascii_alphabetic() || c == '_' || !c.is_ascii()
}

fn is_name_part(c: char) -> bool {
    is_name_start(c) || c.is_ascii_digit()
}

/// The length of the white space or comment at the start. Block comments nest.
fn space_length(text: &str) -> Option<usize> {
    if text.starts_with("--") {
        return Some(text.find(['\n', '\r']).unwrap_or(text.len()));
    }
    if !text.starts_with("/*") {
        return text.starts_with(|c: char| c.is_ascii_whitespace()).then_some(1);
    }
    let (bytes, mut at, mut depth) = (text.as_bytes(), 2, 1);
    while depth > 0 && at < bytes.len() {
        (at, depth) = match bytes[at..] {
            [b'/', b'*', ..] => (at + 2, depth + 1),
            [b'*', b'/', ..] => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    Some(at)
}

/// The length of the literal at the start. An unterminated one takes the rest of the text.
fn literal_length(text: &str, has_escapes: bool) -> Option<usize> {
    let bytes = text.as_bytes();
    let quote_at = match bytes {
        [b'\'', ..] => 0,
        [b'B' | b'b' | b'E' | b'e' | b'N' | b'n' | b'X' | b'x', b'\'', ..] => 1,
        [b'U' | b'u', b'&', b'\'', ..] => 2,
        [b'$', ..] => return dollar_quoted_length(text),
        [b'0'..=b'9', ..] | [b'-' | b'.', b'0'..=b'9', ..] => {
            let is_part = |pair: &[u8]| match pair {
                [b'e' | b'E', b'+' | b'-'] => true,
                [_, next] => next.is_ascii_alphanumeric() || b"._".contains(next),
                _ => false,
            };
            return Some(1 + bytes.windows(2).take_while(|pair| is_part(pair)).count());
        }
        _ => return None,
    };
    Some(quote_at + quoted_length(&bytes[quote_at..], has_escapes))
}

/// The length of the text between the first byte and its next undoubled occurrence, with both.
pub(super) fn quoted_length(bytes: &[u8], has_escapes: bool) -> usize {
    let (quote, mut at) = (bytes[0], 1);
    while let Some(byte) = bytes.get(at) {
        let is_doubled = *byte == quote && bytes.get(at + 1) == Some(&quote);
        if *byte == quote && !is_doubled {
            return at + 1;
        }
        at += if is_doubled || (has_escapes && *byte == b'\\') { 2 } else { 1 };
    }
    bytes.len()
}

fn dollar_quoted_length(text: &str) -> Option<usize> {
    let tag_length = text[1..].find(|c| !is_name_part(c))?;
    let delimiter = text.get(..tag_length + 2).filter(|delimiter| delimiter.ends_with('$'))?;
    if delimiter[1..].starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let content_length = text[delimiter.len()..].find(delimiter);
    Some(content_length.map_or(text.len(), |length| length + 2 * delimiter.len()))
}

/// The length and text of the name or parameter at the start. Needless quotes are removed.
fn name(text: &str) -> (usize, String) {
    let (mut rest, mut name) = (text, String::new());
    loop {
        let length = if rest.starts_with('"') {
            quoted_length(rest.as_bytes(), false)
        } else {
            rest.find(|c| !is_name_part(c) && c != '$').unwrap_or(rest.len())
        };
        let (part, after) = rest.split_at(length);
        let bare = part.trim_matches('"');
        name.push_str(if !bare.is_empty() && bare.chars().all(is_name_part) { bare } else { part });
        match after.strip_prefix('.') {
            Some(next) if next.starts_with(|c| c == '"' || is_name_start(c)) => {
                name.push('.');
                rest = next;
            }
            _ => return (text.len() - after.len(), name),
        }
    }
}
