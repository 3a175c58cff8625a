//! Credentials that their surroundings identify: in connection strings and in HTTP headers.

use std::ops::Range;

use holdover_wire::field_name::is_credential_setting;

/// Payment systems also log an `authorization`, so text counts only with one of these schemes.
const SCHEMES: [&str; 7] = ["apikey ", "basic ", "bearer ", "bot ", "key ", "negotiate ", "token "];

const HEADER: &[u8] = b"authorization";

/// A shorter part of a URL is more likely a name than a token.
const TOKEN_CHARS_MIN: usize = 12;

pub(super) fn user_info(url: &str) -> Option<&str> {
    Some(url.split_once("://")?.1.split(['/', '?']).next()?.rsplit_once('@')?.0)
}

/// The credentials within the value of the variable `name`.
pub(super) fn in_value<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let of_urls = value.match_indices("://").filter_map(|(index, _)| {
        let user = user_info(&value[index..])?;
        let is_key = value[..index].trim_end_matches('s').ends_with("http") && is_token(user);
        user.split_once(':').map(|(_, password)| password).or(is_key.then_some(user))
    });
    let of_settings = value.match_indices('=').filter_map(|(index, _)| {
        let is_name = |letter: char| letter.is_ascii_alphanumeric() || "_-".contains(letter);
        let key = value[..index].trim_end().rsplit(|letter| !is_name(letter)).next()?;
        is_credential_setting(key).then(|| setting(value, index))
    });
    let is_webhook = name.to_ascii_uppercase().contains("HOOK") && value.starts_with("http");
    let last_segment = value.split('?').next().and_then(|url| url.split('/').skip(3).last());
    of_urls
        .chain(of_settings)
        .chain(last_segment.filter(|part| is_webhook && is_token(part)))
        .collect()
}

fn is_token(text: &str) -> bool {
    let unusual = text.chars().filter(|one| one.is_ascii_digit() || one.is_ascii_uppercase());
    text.len() >= TOKEN_CHARS_MIN && unusual.count() >= 3
}

/// The value after the `=` at `index`, in a URL's query, or in a string for libpq, ODBC or Redis.
fn setting(text: &str, index: usize) -> &str {
    let value = text[index + 1..].trim_start();
    let (value, ends): (_, &[char]) = match value.chars().next() {
        Some('\'') => (&value[1..], &['\'']),
        Some('"') => (&value[1..], &['"']),
        Some('{') => (&value[1..], &['}']),
        // The separator before the key reveals the dialect.
        _ => match text[..index].trim_end().chars().rfind(|letter| "?&;, ".contains(*letter)) {
            Some('?' | '&') => (value, &['&', ' ', '"', '\'']),
            Some(';') => (value, &[';']),
            Some(',') => (value, &[',']),
            _ => (value, &[' ', ';', '"', '\'']),
        },
    };
    let end = value.match_indices(ends).find(|(end, _)| !value[..*end].ends_with('\\'));
    end.map_or(value, |(end, _)| &value[..end])
}

/// The credential of each `Authorization` header, in a request or printed as text or as a map.
pub(super) fn in_headers(bytes: &[u8]) -> Vec<Range<usize>> {
    let skip = |start: usize, is_skipped: &dyn Fn(&u8) -> bool| {
        start + bytes[start..].iter().take_while(|byte| is_skipped(byte)).count()
    };
    let mut found: Vec<Range<usize>> = Vec::new();
    for (index, window) in bytes.windows(HEADER.len()).enumerate() {
        if !window.eq_ignore_ascii_case(HEADER) || found.last().is_some_and(|last| index < last.end)
        {
            continue;
        }
        let name_end = index + HEADER.len();
        let value = skip(name_end, &|byte| b" \"',:=>[\\".contains(byte));
        let scheme = scheme_length(&bytes[value..]);
        let start = value + scheme.unwrap_or(0);
        if bytes[..index].ends_with(b"\r\n") && bytes[name_end..].starts_with(b":") {
            found.push(start..skip(start, &|byte| !b"\r\n".contains(byte)));
        } else if scheme.is_some() && bytes[name_end..value].iter().any(|byte| *byte != b' ') {
            let is_part = |byte: &u8| byte.is_ascii_alphanumeric() || b"+-./:=_|~".contains(byte);
            found.push(start..skip(start, &is_part));
        }
    }
    found.retain(|range| !range.is_empty());
    found
}

/// The scheme at the start of a field's value, if the field is an `Authorization` header.
pub(super) fn scheme_of_field<'a>(key: &str, value: &'a str) -> Option<&'a str> {
    let scheme = &value[..scheme_length(value.as_bytes())?];
    key.to_ascii_lowercase().as_bytes().ends_with(HEADER).then_some(scheme)
}

fn scheme_length(value: &[u8]) -> Option<usize> {
    let is_used = |scheme: &&str| {
        value.get(..scheme.len()).is_some_and(|start| start.eq_ignore_ascii_case(scheme.as_bytes()))
    };
    SCHEMES.into_iter().find(is_used).map(str::len)
}
