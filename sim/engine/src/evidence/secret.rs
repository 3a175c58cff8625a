//! Values that must not appear in reports or saved plans.
//!
//! Masking applies only to copies that are made for display. Hosts, rules and the digest see the
//! real values, so a mask cannot change a verdict.

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use holdover_wire::field_name;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::marker::{self, replace};
use super::{credential, field};

/// A shorter value, such as `1`, `true` or `8000`, also occurs in unrelated text.
const CHARS_MIN: usize = 6;

/// The limit for a variable whose name says that it is a credential.
const CREDENTIAL_CHARS_MIN: usize = 3;

/// Enough for a string that was escaped four times.
const BACKSLASHES_MAX: usize = 31;

/// The secrets of a world. See [`World::secret`](crate::world::World::secret).
#[doc(hidden)]
#[derive(Clone, Default)]
pub struct Secrets {
    /// The longest first, so that a value that contains another is masked whole.
    patterns: Vec<Pattern>,
}

#[derive(Clone)]
struct Pattern {
    text: String,
    marker: String,
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.patterns.iter().map(|pattern| &pattern.marker)).finish()
    }
}

impl Secrets {
    /// Returns the text that stands for a variable's value.
    pub fn marker(name: &str) -> String {
        format!("{}{name}>", marker::VARIABLE_START)
    }

    /// Returns whether a variable's name says that it is a credential.
    pub fn is_credential(name: &str) -> bool {
        field_name::suggests_credential(name)
    }

    /// Returns the password of a URL such as `postgres://user:password@host`.
    pub fn password_in(url: &str) -> Option<&str> {
        Some(credential::user_info(url)?.split_once(':')?.1)
    }

    /// Returns the passwords and tokens within a variable's value, such as a URL or a connection string.
    pub fn credentials_in<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
        credential::in_value(name, value)
    }

    /// Returns whether a value is distinctive enough to be masked.
    pub fn can_mask(name: &str, value: &str) -> bool {
        let chars_min = if Self::is_credential(name) { CREDENTIAL_CHARS_MIN } else { CHARS_MIN };
        value.chars().filter(|letter| !letter.is_whitespace() && *letter != '\\').count()
            >= chars_min
    }

    /// Adds a value, and the parts of it that programs print alone: its lines and credentials.
    pub fn add(&mut self, name: &str, value: &str) {
        let lines = value.lines().filter(|line| Self::can_mask("", line));
        for text in lines.chain(Self::credentials_in(name, value)).chain([value]).map(str::trim) {
            if Self::can_mask(name, text) && self.patterns.iter().all(|known| known.text != text) {
                let index = self.patterns.partition_point(|known| known.text.len() >= text.len());
                let pattern = Pattern { text: text.into(), marker: Self::marker(name) };
                self.patterns.insert(index, pattern);
            }
        }
    }

    /// Returns whether no value has been added.
    pub fn is_empty(&self) -> bool {
        self.patterns.is_empty()
    }

    /// Replaces each secret, and the credential of each `Authorization` header, with its marker.
    pub fn mask<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let text = replace(text.into(), self.find(text.as_bytes()));
        let headers = credential::in_headers(text.as_bytes());
        replace(text, headers.into_iter().map(|range| (range, marker::CREDENTIAL)))
    }

    /// Like [`mask`](Self::mask), and also conceals the fields that are credentials. Values that differ may
    /// then look equal, so this is for text that is only displayed.
    pub fn mask_displayed(&self, text: &str) -> String {
        field::conceal(&self.mask(text)).into_owned()
    }

    /// Masks the keys, strings and numbers of a JSON value.
    pub fn mask_json(&self, value: &Value) -> Value {
        match value {
            Value::String(text) => self.mask(text).into(),
            Value::Number(number) => match self.mask(&number.to_string()) {
                Cow::Owned(masked) => masked.into(),
                Cow::Borrowed(_) => value.clone(),
            },
            Value::Array(items) => items.iter().map(|item| self.mask_json(item)).collect(),
            Value::Object(fields) => fields
                .iter()
                .map(|(key, field)| (self.mask(key), self.mask_field(key, field)))
                .collect(),
            Value::Null | Value::Bool(_) => value.clone(),
        }
    }

    fn mask_field(&self, key: &str, value: &Value) -> Value {
        if let Value::Array(items) = value {
            return items.iter().map(|item| self.mask_field(key, item)).collect();
        }
        let scheme = value.as_str().and_then(|text| credential::scheme_of_field(key, text));
        scheme.map_or_else(
            || self.mask_json(value),
            |scheme| [scheme, marker::CREDENTIAL].concat().into(),
        )
    }

    /// Masks a value through its JSON form. Returns `None` if its type cannot hold a marker.
    pub fn mask_data<T: Serialize + DeserializeOwned>(&self, data: &T) -> Option<T> {
        serde_json::from_value(self.mask_json(&serde_json::to_value(data).ok()?)).ok()
    }

    /// Overwrites the secrets in payloads with asterisks, which preserves the protocols' framing.
    ///
    /// Payloads with equal keys form one stream, because a secret may span several of them.
    pub fn mask_streams<'a, K: Ord>(&self, payloads: impl Iterator<Item = (K, &'a mut Bytes)>) {
        if !self.is_empty() {
            self.overwrite(payloads, |_| Vec::new());
        }
    }

    /// Like [`mask_streams`](Self::mask_streams), and also overwrites the headers and fields that are credentials.
    /// The search needs those to tell requests apart, so this is for payloads that are only displayed.
    pub fn mask_displayed_streams<'a, K: Ord>(
        &self,
        payloads: impl Iterator<Item = (K, &'a mut Bytes)>,
    ) {
        self.overwrite(payloads, |bytes| {
            [credential::in_headers(bytes), field::in_text(bytes)].concat()
        });
    }

    fn overwrite<'a, K: Ord>(
        &self,
        payloads: impl Iterator<Item = (K, &'a mut Bytes)>,
        find_more: fn(&[u8]) -> Vec<Range<usize>>,
    ) {
        let mut payloads: Vec<_> = payloads.collect();
        payloads.sort_by(|(one, _), (other, _)| one.cmp(other));
        for stream in payloads.chunk_by_mut(|(one, _), (other, _)| one == other) {
            let mut bytes = stream.iter().map(|(_, data)| &data[..]).collect::<Vec<_>>().concat();
            let values = self.find(&bytes).into_iter().map(|(range, _)| range);
            for range in values.chain(find_more(&bytes)) {
                bytes[range].fill(b'*');
            }
            let mut bytes = Bytes::from(bytes);
            for (_, data) in stream {
                **data = bytes.split_to(data.len());
            }
        }
    }

    /// The bytes with which a marker or a secret can start, in any encoding. A secret's own backslashes may be missing.
    fn first_bytes(&self) -> [bool; 256] {
        let texts = self.patterns.iter().flat_map(|pattern| [&pattern.text, &pattern.marker]);
        let own = texts.filter_map(|text| text.trim_start_matches('\\').bytes().next());
        let mut table = [false; 256];
        for byte in own.chain(*b"\\%+") {
            table[usize::from(byte)] = true;
        }
        table
    }

    /// Returns the position and marker of each secret.
    fn find(&self, bytes: &[u8]) -> Vec<(Range<usize>, &str)> {
        let (mut found, mut start) = (Vec::new(), 0);
        if self.is_empty() {
            return found;
        }
        let may_start = self.first_bytes();
        while let Some(skipped) =
            bytes[start..].iter().position(|byte| may_start[usize::from(*byte)])
        {
            start += skipped;
            let (rest, mut patterns) = (&bytes[start..], self.patterns.iter());
            // Text may be masked twice, and a marker may contain a value.
            if let Some(own) = patterns.clone().find(|own| rest.starts_with(own.marker.as_bytes()))
            {
                start += own.marker.len();
            } else if let Some((length, pattern)) =
                patterns.find_map(|pattern| Some((pattern.length_in(rest)?, pattern)))
            {
                found.push((start..start + length, pattern.marker.as_str()));
                start += length;
            } else {
                start += 1;
            }
        }
        found
    }
}

impl Pattern {
    /// Returns the length of the secret at the start of `bytes`, where each character may be escaped.
    fn length_in(&self, bytes: &[u8]) -> Option<usize> {
        if bytes.starts_with(self.text.as_bytes()) {
            return Some(self.text.len());
        }
        let mut rest = bytes;
        for (index, letter) in self.text.chars().enumerate() {
            let unescaped = without_backslashes(rest);
            let is_escaped = unescaped.len() < rest.len();
            rest = match letter {
                '\\' => percent_encoded(rest, letter).unwrap_or(rest),
                _ => percent_encoded(rest, letter)
                    .or_else(|| backslash_escaped(unescaped, letter).filter(|_| is_escaped))
                    .or_else(|| {
                        // A backslash before the secret belongs to the text around it.
                        let start = if index == 0 { rest } else { unescaped };
                        start.strip_prefix(letter.encode_utf8(&mut [0; 4]).as_bytes())
                    })?,
            };
        }
        Some(bytes.len() - rest.len())
    }
}

fn without_backslashes(bytes: &[u8]) -> &[u8] {
    &bytes[bytes.iter().take(BACKSLASHES_MAX).take_while(|byte| **byte == b'\\').count()..]
}

/// Removes `prefix` and then `number` as this many hexadecimal digits.
fn hexadecimal<'a>(bytes: &'a [u8], prefix: &[u8], number: u32, width: usize) -> Option<&'a [u8]> {
    let (digits, rest) = bytes.strip_prefix(prefix)?.split_at_checked(width)?;
    digits.eq_ignore_ascii_case(format!("{number:0width$x}").as_bytes()).then_some(rest)
}

/// Removes a character as URLs and forms encode it.
fn percent_encoded(bytes: &[u8], letter: char) -> Option<&[u8]> {
    let mut encoded = [0; 4];
    let mut units = letter.encode_utf8(&mut encoded).bytes();
    let plus = bytes.strip_prefix(b"+").filter(|_| letter == ' ');
    plus.or_else(|| units.try_fold(bytes, |rest, unit| hexadecimal(rest, b"%", unit.into(), 2)))
}

/// Removes a character as JSON, Python or Rust writes it after a backslash.
fn backslash_escaped(bytes: &[u8], letter: char) -> Option<&[u8]> {
    let short = match letter {
        '\n' => bytes.strip_prefix(b"n"),
        '\r' => bytes.strip_prefix(b"r"),
        '\t' => bytes.strip_prefix(b"t"),
        _ => None,
    };
    let utf16 = || {
        letter.encode_utf16(&mut [0; 2]).iter().try_fold(bytes, |rest, unit| {
            hexadecimal(without_backslashes(rest), b"u", (*unit).into(), 4)
        })
    };
    let utf8 = || {
        letter.encode_utf8(&mut [0; 4]).bytes().try_fold(bytes, |rest, unit| {
            hexadecimal(without_backslashes(rest), b"x", unit.into(), 2)
        })
    };
    short.or_else(utf16).or_else(utf8)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secrets(variables: &[(&str, &str)]) -> Secrets {
        let mut secrets = Secrets::default();
        for (name, value) in variables {
            secrets.add(name, value);
        }
        secrets
    }

    #[test]
    fn escaped_values_are_masked() {
        let value = "a/\"b\\ é😀\n+z";
        let secrets = secrets(&[("A", value)]);
        let json = |text: &str| Value::from(text).to_string();
        assert_eq!(secrets.mask(&json(&json(value))), r#""\"<env:A>\"""#);
        for text in [
            value,
            r#"a\/\"b\\ \u00e9\uD83D\ude00\n\u002bz"#,
            r#"a/"b\\ \xc3\xa9\xf0\x9f\x98\x80\n+z"#,
            "a%2F%22b%5C+%C3%A9%F0%9F%98%80%0A%2Bz",
        ] {
            assert_eq!(secrets.mask(&format!("é={text};")), "é=<env:A>;", "{text}");
        }
    }

    #[test]
    fn short_values_are_masked_only_if_they_are_credentials() {
        let secrets = secrets(&[("DEBUG", "1"), ("PORT", "8000"), ("KEY", ""), ("PIN", "4711")]);
        assert_eq!(secrets.mask("1 8000 4711"), "1 8000 <env:PIN>");
        assert_eq!(secrets.mask_json(&[1, 4711].into()).to_string(), r#"[1,"<env:PIN>"]"#);
    }

    #[test]
    fn parts_and_nested_values_are_masked_once() {
        let secrets = secrets(&[
            ("API_KEY", "API"),
            ("URL", "redis://API:hunter2@db/0"),
            ("PEM", "first line\r\nsecond line\n"),
        ]);
        let masked = secrets.mask("redis://API:hunter2@db/0, hunter2, second line, API");
        assert_eq!(masked, "<env:URL>, <env:URL>, <env:PEM>, <env:API_KEY>");
        assert_eq!(secrets.mask(&masked), masked);
    }

    #[test]
    fn a_value_may_span_the_payloads_of_a_stream() {
        let mut payloads = [(1, "a hun"), (2, "hunter"), (1, "ter2 b")]
            .map(|(stream, text)| (stream, Bytes::from(text)));
        secrets(&[("A", "hunter2")])
            .mask_streams(payloads.iter_mut().map(|(stream, data)| (*stream, data)));
        assert_eq!(payloads.map(|(_, data)| data), ["a ***", "hunter", "**** b"]);
    }
}
