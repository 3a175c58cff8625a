//! Credentials that the names of their fields identify, in JSON values and in any text.
//!
//! Text has no fixed syntax, so this reads the common ones at once: `pin=1`, `"pin": "1"`, `'pin' => '1'`,
//! `pin: Some("1")` and the header `Pin: 1`. Prose such as `password: rejected` is left alone. A field is
//! named together with the one that encloses it, as in `card.number`. The value of a setting, as in
//! `name=pin value=1`, has the setting's name, and a URL's password needs none. Cookies and the ids of
//! sessions count as credentials.

use std::borrow::Cow;
use std::ops::Range;

use holdover_wire::field_name::{self, is_credential, suggests_credential};
use serde_json::Value;

use super::credential;
use super::marker::{CREDENTIAL as MARKER, VARIABLE_START, replace};

/// These keep the search linear in the length of the text.
const NAME_BYTES_MAX: usize = 100;
const VALUE_BYTES_MAX: usize = 8 << 10;

/// A shorter id of a session is a counter or a name, which a report needs.
const SESSION_BYTES_MIN: usize = 12;

/// Replaces the value of each field that is a credential. Applying it twice changes nothing.
pub fn conceal(text: &str) -> Cow<'_, str> {
    // A value that is too long to read may end within a character.
    let whole = |range: Range<usize>| {
        let end = (range.end..text.len()).find(|end| text.is_char_boundary(*end));
        (range.start..end.unwrap_or(text.len()), MARKER)
    };
    replace(text.into(), in_text(text.as_bytes()).into_iter().map(whole))
}

/// Like [`conceal`], for the field `name` of an object called `parent`.
pub(super) fn conceal_json(parent: &str, name: &str, value: &Value) -> Value {
    match value {
        Value::String(text) if must_hide(parent, name, text) => MARKER.into(),
        Value::Number(number) if must_hide(parent, name, &number.to_string()) => MARKER.into(),
        Value::String(text) => conceal(text).into(),
        Value::Array(items) => items.iter().map(|item| conceal_json(parent, name, item)).collect(),
        Value::Object(fields) => {
            let names = fields.iter().filter(|(key, _)| is_setting_name(key));
            let setting = names
                .filter_map(|(_, field)| field.as_str())
                .find(|text| suggests_credential(text));
            let concealed = |key: &str, field: &Value| match setting {
                Some(setting) if is_setting_value(key) => conceal_json(name, setting, field),
                _ => conceal_json(name, key, field),
            };
            fields.iter().map(|(key, field)| (key, concealed(key, field))).collect()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

/// Whether a field, such as `option_value`, leaves it to another one to say what it holds.
pub fn is_setting_value(field: &str) -> bool {
    field_name::split(field).iter().any(|word| matches!(word.as_str(), "value" | "val" | "v"))
}

/// Whether a field, such as `option_name`, may hold the name of a setting.
fn is_setting_name(field: &str) -> bool {
    let field = field.to_ascii_lowercase();
    ["name", "key", "setting"].iter().any(|word| field.trim_end_matches(']').ends_with(word))
}

/// The value after a separator, if it is the name of a credential.
fn credential_named_after(bytes: &[u8], separator: usize) -> Option<String> {
    let near = &bytes[..bytes.len().min(separator + NAME_BYTES_MAX)];
    let name = String::from_utf8_lossy(&near[values_after(near, separator).pop()?]);
    (name != MARKER && suggests_credential(&name)).then(|| name.into_owned())
}

fn must_hide(parent: &str, name: &str, value: &str) -> bool {
    let is_hidden =
        value == "..." || value.starts_with(MARKER) || value.starts_with(VARIABLE_START);
    !is_hidden
        && (is_credential(&format!("{parent}.{name}"), value)
            || is_cookie(name) && value.contains('=')
            || is_session_id(value) && names_session(parent, name))
}

fn is_cookie(name: &str) -> bool {
    name.to_ascii_lowercase().trim_end_matches('s').ends_with("cookie")
}

fn names_session(parent: &str, name: &str) -> bool {
    is_cookie(parent)
        || is_cookie(name)
        || name.rsplit('.').next().is_some_and(field_name::grants_access)
}

fn is_session_id(value: &str) -> bool {
    value.len() >= SESSION_BYTES_MIN
        && !value.contains(' ')
        && value.parse::<f64>().is_err()
        && value.contains(|letter: char| letter.is_ascii_digit() || letter.is_ascii_uppercase())
}

/// The rest of a key such as `session:abc`, or of a printed line such as `Cookie: a=1; b=2`.
fn session_after(bytes: &[u8], separator: usize, name: &str) -> Option<Range<usize>> {
    let bytes = &bytes[..bytes.len().min(separator + VALUE_BYTES_MAX)];
    let mut start = separator + 1;
    let length = if is_cookie(name) {
        start += usize::from(bytes.get(start) == Some(&b' '));
        if !bytes.get(start)?.is_ascii_alphanumeric() && !b"_.".contains(&bytes[start]) {
            return None;
        }
        cookies_length(&bytes[start..])
    } else {
        bytes[start..]
            .iter()
            .take_while(|byte| byte.is_ascii_alphanumeric() || b"_-".contains(byte))
            .count()
    };
    (length > 0).then_some(start..start + length)
}

/// A list of cookies ends with its line, or with the string that it is printed in. A value may have quotes of its own.
fn cookies_length(bytes: &[u8]) -> usize {
    let mut end = 0;
    loop {
        end += bytes[end..].iter().take_while(|byte| !b"\r\n\"'`\\".contains(byte)).count();
        let Some(inside) = bytes[end..].strip_prefix(b"\"") else { return end };
        let length = inside.iter().take_while(|byte| !b"\r\n\" ,;".contains(byte)).count();
        if !bytes[..end].ends_with(b"=") || inside.get(length) != Some(&b'"') {
            return end;
        }
        end += length + 2;
    }
}

/// The value of each field that is a credential.
pub(super) fn in_text(bytes: &[u8]) -> Vec<Range<usize>> {
    let mut found = Vec::new();
    let mut parents = Vec::new();
    // The name of the last field, until its value turns out not to be an object.
    let mut opening = String::new();
    // The name of a setting that is a credential, until its value follows.
    let mut setting = None;
    let mut index = 0;
    while let Some(byte) = bytes.get(index) {
        if let Some(password) = credential::in_url(bytes, index) {
            index = password.end;
            found.push(password);
            continue;
        }
        match byte {
            b'{' => parents.push(std::mem::take(&mut opening)),
            b'}' => {
                parents.pop();
                setting = None;
            }
            b',' | b'\n' | b'"' | b'\'' => opening.clear(),
            b'=' | b':' => {
                opening = name_before(bytes, index);
                if is_setting_name(&opening) {
                    setting = credential_named_after(bytes, index);
                } else if let Some(name) = setting.take_if(|_| is_setting_value(&opening)) {
                    opening = name;
                }
                let parent = parents.last().map_or("", String::as_str);
                let is_named = opening.contains(|letter: char| letter.is_ascii_alphabetic());
                let is_session = is_named && names_session(parent, &opening);
                if is_session || is_named && suggests_credential(&format!("{parent}.{opening}")) {
                    let mut values = values_after(bytes, index);
                    if is_session && values.is_empty() {
                        values.extend(session_after(bytes, index, &opening));
                    }
                    for value in values {
                        let text = String::from_utf8_lossy(&bytes[value.clone()]);
                        if must_hide(parent, &opening, &text) {
                            index = value.end - 1;
                            found.push(value);
                        }
                    }
                }
            }
            _ => {}
        }
        index += 1;
    }
    found
}

fn is_name(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"_-.%[]".contains(&byte)
}

fn name_before(bytes: &[u8], separator: usize) -> String {
    let before = bytes[..separator].iter().copied().rev().take(NAME_BYTES_MAX);
    let reversed =
        before.skip_while(|byte| b" \"'\\".contains(byte)).take_while(|byte| is_name(*byte));
    let name: String = reversed.map(char::from).collect::<Vec<_>>().into_iter().rev().collect();
    // A form encodes the brackets of `card[number]`.
    name.replace("%5B", ".").replace("%5D", "")
}

/// The value after a separator, or each string of a list.
fn values_after(bytes: &[u8], separator: usize) -> Vec<Range<usize>> {
    let bytes = &bytes[..bytes.len().min(separator + VALUE_BYTES_MAX)];
    let skip = |start: usize, prefix: &[u8]| {
        if bytes[start..].starts_with(prefix) { start + prefix.len() } else { start }
    };
    let padded = skip(skip(separator + 1, b">"), b" ");
    let start = skip(skip(padded, b"Some("), b"[");
    let mut strings = Vec::new();
    let mut next = start;
    while let Some((string, end)) = quoted(bytes, next) {
        strings.push(string);
        next = skip(skip(end, b","), b" ");
        if bytes[start - 1] != b'[' {
            break;
        }
    }
    if strings.is_empty() {
        strings.extend(bare(bytes, separator, start));
    }
    strings
}

/// The content of the string at `start`, and the index after it. It may be within another string.
fn quoted(bytes: &[u8], start: usize) -> Option<(Range<usize>, usize)> {
    // Python prints bytes as `b'...'`.
    let start = start + usize::from(bytes.get(start) == Some(&b'b'));
    let escapes = bytes[start..].iter().take_while(|byte| **byte == b'\\').count();
    let quote = *bytes.get(start + escapes).filter(|byte| b"\"'".contains(byte))?;
    let first = start + escapes + 1;
    let mut backslashes = 0;
    for (index, byte) in bytes.iter().enumerate().skip(first) {
        if *byte == quote && backslashes % (2 * escapes + 2) == escapes {
            return Some((first..index - escapes, index + 1));
        } else if *byte == b'\n' {
            return Some((first..index, index));
        }
        backslashes = if *byte == b'\\' { backslashes + 1 } else { 0 };
    }
    Some((first..bytes.len(), bytes.len()))
}

/// The value without quotes at `start`, unless the text reads as prose or code.
fn bare(bytes: &[u8], separator: usize, start: usize) -> Option<Range<usize>> {
    let before = &bytes[..separator];
    let name_bytes = before.iter().rev().take(NAME_BYTES_MAX).take_while(|byte| is_name(**byte));
    let is_header =
        bytes[separator] == b':' && before[..separator - name_bytes.count()].ends_with(b"\r\n");
    let ends: &[u8] = if is_header { b"\r\n" } else { b" \t\r\n&;\"'`\\" };
    let mut value = bytes[start..].split(|byte| ends.contains(byte)).next()?;
    // In JSON without spaces, the next field follows a number at once.
    let digits = value.iter().take_while(|byte| byte.is_ascii_digit()).count();
    if bytes[separator] == b':' && matches!(value.get(digits), Some(b',' | b'}')) {
        value = &value[..digits];
    }
    while let [rest @ .., b',' | b'.' | b')' | b']' | b'}'] = value {
        value = rest;
    }
    let is_joined = start == separator + 1 && before.last().copied().is_some_and(is_name);
    let is_assigned = bytes[separator] == b'=' && is_joined;
    // `vault-secrets:8200` is an address.
    let is_number = value.iter().all(u8::is_ascii_digit) && !is_joined;
    let is_value = !matches!(
        value,
        [] | [b'=' | b'{', ..] | b"true" | b"false" | b"null" | b"True" | b"False" | b"None"
    );
    (is_value && (is_header || is_assigned || is_number)).then(|| start..start + value.len())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn credentials_are_concealed_in_each_syntax() {
        for text in [
            "a=1 password=# b=2",
            "cannot reach redis://:#@cache, or 'amqp://ann:#@queue/'",
            "name=smtp_password&value=#&name=theme&value=dark",
            r##"[{"Key": "api_key", "Value": "#"}, {"name": "pin"}, {"value": "7"}]"##,
            "GET /a?access_token=#&b=2 HTTP/1.1",
            "card%5Bnumber%5D=#&amount=5",
            "`login` for pin=#, user=7",
            "POST / HTTP/1.1\r\nX-Api-Key: #\r\nHost: a\r\n",
            r##"{"user": "ann", "pwd":"#", "card": {"number": "#", "brand": "visa"}, "number": "7"}"##,
            r##"text="{\"passphrase\": \"#\", \"a\": 1}""##,
            "{b'secret': b'#', 'password': ['#', '#'], 'pin' => '#'}",
            r##"Login { pin: Some("#"), card: Card { number: "#" } }"##,
            "UPDATE users SET password = '#' WHERE id = 7",
            r##"{"password": "#"##,
        ] {
            let concealed = text.replace('#', MARKER);
            assert_eq!(conceal(&text.replace('#', "dummy-välue")), concealed);
            assert_eq!(conceal(&concealed), concealed);
        }
        assert_eq!(conceal(r#"{"pin":4711,"a":1}"#), r#"{"pin":<credential>,"a":1}"#);
        assert_eq!(
            conceal(r#"{ pin: 4711, pwd: "a \" b" }"#),
            r#"{ pin: <credential>, pwd: "<credential>" }"#
        );
    }

    #[test]
    fn cookies_and_sessions_are_concealed() {
        let cookies = [
            "GET / HTTP/1.1\r\nCookie: #\r\nHost: a\r\n",
            "HTTP/1.1 200 OK\r\nset-cookie: #\r\n",
            "> Cookie: #",
            r"b'GET / HTTP/1.1\r\nCookie: #\r\n'",
            "{'HTTP_COOKIE': '#', 'set-cookie': ['#', '#']}",
        ];
        let sessions = [
            "SETEX shop:session:# 60",
            "/a?sid=#&b=1",
            "/a?PHPSESSID=#",
            "{'cookies': {'any': '#'}}",
        ];
        for (texts, value) in [(&cookies[..], "a=b; c=d"), (&sessions, "dummy4Xk29Qz7")] {
            for text in texts {
                let concealed = text.replace('#', MARKER);
                assert_eq!(conceal(&text.replace('#', value)), concealed);
                assert_eq!(conceal(&concealed), concealed);
            }
        }
        assert_eq!(conceal(r#"> Cookie: a="b"; c=d"#), format!("> Cookie: {MARKER}"));
        let plain = "session=7 session:* sessions:6379 cookie=oat session: closed";
        assert_eq!(conceal(plain), plain);
    }

    #[test]
    fn prose_code_and_other_fields_stay() {
        for text in [
            "password: authentication failed for vault-secrets:8200",
            r#"postgres://ann@db http://web:80/a@b ["http://web:80","a@b"] redis://:<env:A>@cache"#,
            "key=token value=33",
            "if password == other or pin==7: token = response.json()",
            r#"token=33 key="order-7" has_password=true password="" pin=... pwd=<env:PWD>"#,
            r#"{"pin": {}, "user": "ann"} pin="#,
        ] {
            assert_eq!(conceal(text), text);
        }
    }

    #[test]
    fn json_is_concealed_at_any_depth() {
        let event = |hidden: Value, url: &str| json!({ "users": [{ "pin": hidden, "id": 7 }], "card": { "number": hidden }, "url": url });
        let concealed = conceal_json("", "", &event(4711.into(), "/a?pwd=dummy"));
        assert_eq!(concealed, event(MARKER.into(), "/a?pwd=<credential>"));
        let settings =
            |pin: &str| json!([{ "name": "pin", "value": pin }, { "name": "size", "value": "7" }]);
        assert_eq!(conceal_json("", "", &settings("4711")), settings(MARKER));
    }

    proptest::proptest! {
        #[test]
        fn no_text_causes_a_panic(text in r#"(pin|name|value|b|é|Some\(|[=:>{}\[\],'"\\ \r\n7]){0,24}"#) {
            proptest::prop_assert!(text.contains("pin") || conceal(&text) == text);
            conceal(&text);
        }
    }
}
