//! Credentials that their surroundings identify: in connection strings and in HTTP headers.

use std::ops::Range;

use holdover_wire::field_name::is_credential_setting;

use super::marker::CREDENTIAL as MARKER;

/// Payment systems also log an `authorization`, so text counts only with one of these schemes.
const SCHEMES: [&str; 7] = ["apikey ", "basic ", "bearer ", "bot ", "key ", "negotiate ", "token "];

const HEADER: &[u8] = b"authorization";

/// A shorter part of a URL is more likely a name than a token.
const TOKEN_CHARS_MIN: usize = 12;

pub(super) fn user_info(url: &str) -> Option<&str> {
    Some(url.split_once("://")?.1.split(['/', '?']).next()?.rsplit_once('@')?.0)
}

/// The password of the URL whose `://` is at `separator`, or else a user that is a token.
pub(super) fn in_url(bytes: &[u8], separator: usize) -> Option<Range<usize>> {
    let rest = bytes[separator..].strip_prefix(b"://")?;
    let start = bytes.len() - rest.len();
    let authority = rest.split(|byte| *byte <= b' ' || b"/?\"'`<>\\".contains(byte)).next()?;
    let user = &authority[..authority.iter().rposition(|byte| *byte == b'@')?];
    let end = start + user.len();
    match user.iter().position(|byte| *byte == b':') {
        Some(colon) => Some(start + colon + 1..end).filter(|password| !password.is_empty()),
        None => is_token(&String::from_utf8_lossy(user)).then_some(start..end),
    }
}

/// Removes the login, the query and any token in the path from each URL that an error quotes. The URL may be
/// malformed, so everything up to its last `@` counts as the login.
pub fn conceal_urls(message: &str) -> String {
    let mut concealed = String::new();
    let mut rest = message;
    while let Some((before, after)) = rest.split_once("://") {
        let word = after.split(char::is_whitespace).next().unwrap_or_default();
        let url = word.trim_end_matches(['`', '"', '\'', ',', ';', ':', '.', ')', ']']);
        concealed.extend([before, "://", &concealed_url(url)]);
        rest = &after[url.len()..];
    }
    concealed + rest
}

/// `url` lacks its scheme.
fn concealed_url(url: &str) -> String {
    let (login, address) = url.split_at(url.rfind('@').unwrap_or(0));
    if login.contains('?') {
        // Either the password has a `?`, or the query has an `@`.
        return MARKER.into();
    }
    let (location, query) = address.split_at(address.find('?').map_or(address.len(), |at| at + 1));
    let mut parts: Vec<_> = location.split('/').collect();
    for segment in &mut parts[1..] {
        let mut runs = segment.split(|letter: char| !letter.is_ascii_alphanumeric());
        // A commit's hash, as in the prefix of a store, has no capitals.
        if runs.any(|run| is_token(run) && run.contains(char::is_uppercase)) {
            *segment = MARKER;
        }
    }
    let hidden = |part: &str| if part.is_empty() { "" } else { MARKER };
    [hidden(login), &parts.join("/"), hidden(query)].concat()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quoted_url_keeps_only_its_location() {
        for (url, shown) in [
            ("http://ann:a/b#c@d@web:80/hooks?code=7", "http://#@web:80/hooks?#"),
            ("http://web/?to=a@b&code=7", "http://#"),
            ("https://chat/services/dummyABC12345/x", "https://chat/services/#/x"),
            ("s3://sweeps/25949c7b25949c7b", "s3://sweeps/25949c7b25949c7b"),
        ] {
            let message = |url: &str| format!("bad URL `{url}`; expected `http://`, or s3://");
            let concealed = message(&shown.replace('#', MARKER));
            assert_eq!(conceal_urls(&message(url)), concealed);
            assert_eq!(conceal_urls(&concealed), concealed);
        }
    }
}
