//! Values that must not appear in reports or saved plans.
//!
//! A value is a secret because the user says so, because of its [origin](Secrets::add_private), or else because
//! [its name](Secrets::add_setting) suggests a credential.
//!
//! Masking applies only to copies that are made for display. Hosts, rules and the digest see the
//! real values, so a mask cannot change a verdict.

use std::borrow::Cow;
use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use holdover_wire::field_name;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::marker::{self, replace};
use super::pattern::{Pattern, Patterns};
use super::private::{self, CHARS_MIN};
use super::{credential, field};

/// The limit for a declared secret whose name says that it is a credential.
const CREDENTIAL_CHARS_MIN: usize = 3;

/// A shorter value in a committed file is more likely a name than a credential.
const SETTING_CHARS_MIN: usize = 8;

/// The secrets of a world. See [`World::secret`](crate::world::World::secret).
#[doc(hidden)]
#[derive(Clone, Default)]
pub struct Secrets {
    patterns: Arc<Patterns>,
}

impl fmt::Debug for Secrets {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.patterns.all().iter().map(|pattern| &pattern.marker)).finish()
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

    /// Returns whether a value is distinctive enough to be masked.
    pub fn can_mask(name: &str, value: &str) -> bool {
        let chars_min = if Self::is_credential(name) { CREDENTIAL_CHARS_MIN } else { CHARS_MIN };
        value.chars().filter(|letter| !letter.is_whitespace() && *letter != '\\').count()
            >= chars_min
    }

    /// Adds a value that the user calls a secret, and the parts of it that programs print alone.
    pub fn add(&mut self, name: &str, value: &str) {
        let lines = value.lines().filter(|line| Self::can_mask("", line));
        for text in lines.chain(credential::in_value(name, value)).chain([value]) {
            self.insert(name, text, true);
        }
        self.add_private(name, value);
    }

    /// Adds a value from an env-file, a file that Git ignores or the shell, unless it is short and ordinary.
    pub fn add_private(&mut self, name: &str, value: &str) {
        if private::is_local_path(value) {
            return;
        }
        for text in private::secret_parts(value) {
            self.insert(name, &text, false);
        }
        self.add_setting(name, value);
        if field_name::is_credential_setting(name) && value.chars().count() >= CHARS_MIN {
            self.insert(name, value, false);
        }
    }

    /// Adds the credentials in a variable that has no private origin. Only names tell them from other values.
    pub fn add_setting(&mut self, name: &str, value: &str) {
        let mut parts = credential::in_value(name, value);
        if Self::is_credential(name) && !private::is_local_path(value) {
            parts.extend(value.lines().chain([value]));
        }
        for text in parts.into_iter().filter(|text| text.chars().count() >= SETTING_CHARS_MIN) {
            self.insert(name, text, false);
        }
    }

    /// Like [`add_setting`](Self::add_setting), for a word of a command, such as `--password=hunter2`.
    pub fn add_argument(&mut self, word: &str) {
        // In an inline script, `token = response.json()` is code.
        if !word.contains(['\n', '(', '$', '<']) {
            self.add_setting("command", word);
        }
    }

    fn insert(&mut self, name: &str, text: &str, is_declared: bool) {
        let forms = [text.trim().to_owned()].into_iter().chain(private::percent_decoded(text));
        for text in forms.filter(|form| Self::can_mask(name, form)) {
            let pattern = Pattern { text, marker: Self::marker(name), is_declared };
            Arc::make_mut(&mut self.patterns).insert(pattern);
        }
    }

    /// Adds all of `other`.
    pub(crate) fn extend(&mut self, other: &Self) {
        if self.is_empty() {
            self.clone_from(other);
            return;
        }
        for pattern in other.patterns.all() {
            Arc::make_mut(&mut self.patterns).insert(pattern.clone());
        }
    }

    /// Stops masking what the system's definition shows anyway, unless the user calls it a secret.
    pub(crate) fn keep_readable(&mut self, public: &str) {
        let is_kept = |pattern: &Pattern| pattern.is_declared || !public.contains(&pattern.text);
        if !self.patterns.all().iter().all(is_kept) {
            Arc::make_mut(&mut self.patterns).retain(is_kept);
        }
    }

    /// Returns whether a text would become `masked` with other private values. A plan that was saved beside a `.env`
    /// file must also replay where that file is absent, and its value is the program's default.
    pub fn could_become(text: &str, masked: &str) -> bool {
        let Some((start, rest)) = masked.split_once(marker::VARIABLE_START) else {
            return text == masked;
        };
        let (Some(text), Some((_, after))) = (text.strip_prefix(start), rest.split_once('>'))
        else {
            return false;
        };
        let own_marker = &masked[start.len()..masked.len() - after.len()];
        if let Some(text) = text.strip_prefix(own_marker) {
            return Self::could_become(text, after);
        }
        let values = text.char_indices().take_while(|(_, letter)| *letter != '<');
        let mut splits = values.map(|(index, letter)| text.split_at(index + letter.len_utf8()));
        splits.any(|(value, rest)| {
            Self::could_become(rest, after) && !private::is_ordinary(value, CHARS_MIN)
        })
    }

    /// Returns whether no value has been added.
    pub fn is_empty(&self) -> bool {
        self.patterns.all().is_empty()
    }

    /// Returns the marker of each secret in a payload.
    pub fn markers_in(&self, bytes: &[u8]) -> Vec<&str> {
        self.patterns.find(bytes).into_iter().map(|(_, marker)| marker).collect()
    }

    /// Replaces each secret, and the credential of each `Authorization` header, with its marker.
    pub fn mask<'a>(&self, text: &'a str) -> Cow<'a, str> {
        let text = replace(text.into(), self.patterns.find(text.as_bytes()));
        let headers = credential::in_headers(text.as_bytes());
        replace(text, headers.into_iter().map(|range| (range, marker::CREDENTIAL)))
    }

    /// Like [`mask`](Self::mask), and also conceals the fields that are credentials. Values that differ may
    /// then look equal, so this is for text that is only displayed.
    pub fn mask_displayed(&self, text: &str) -> String {
        field::conceal(&self.mask(text)).into_owned()
    }

    /// Masks the keys, strings and numbers of a JSON value.
    pub(crate) fn mask_json(&self, value: &Value) -> Value {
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

    /// Overwrites the secrets in payloads with asterisks, and the headers and fields that are credentials.
    ///
    /// Payloads with equal keys form one stream, because a secret may span several of them.
    pub fn mask_displayed_streams<'a, K: Ord>(
        &self,
        payloads: impl Iterator<Item = (K, &'a mut Bytes)>,
    ) {
        let mut payloads: Vec<_> = payloads.collect();
        payloads.sort_by(|(one, _), (other, _)| one.cmp(other));
        for stream in payloads.chunk_by_mut(|(one, _), (other, _)| one == other) {
            let mut bytes = stream.iter().map(|(_, data)| &data[..]).collect::<Vec<_>>().concat();
            let mut ranges: Vec<Range<usize>> =
                self.patterns.find(&bytes).into_iter().map(|(range, _)| range).collect();
            ranges.extend(credential::in_headers(&bytes));
            ranges.extend(field::in_text(&bytes));
            for range in ranges {
                bytes[range].fill(b'*');
            }
            let mut bytes = Bytes::from(bytes);
            for (_, data) in stream {
                **data = bytes.split_to(data.len());
            }
        }
    }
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

    fn private(value: &str) -> Secrets {
        let mut secrets = Secrets::default();
        secrets.add_private("A", value);
        secrets
    }

    #[test]
    fn short_ordinary_values_and_local_paths_stay_readable() {
        let here = env!("CARGO_MANIFEST_DIR");
        let search = format!("/no/such/directory:{here}");
        let words =
            "8000 3600000 30000ms email_queue us-east-1 127.0.0.1:8000 Europe/Berlin worker2";
        for value in words.split(' ').chain([here, &search]) {
            assert!(private(value).is_empty(), "{value}");
        }
    }

    #[test]
    fn any_other_private_value_is_masked() {
        for value in ["aZ3kQ9", "4242424242424242", "correct horse battery", "ann:DUMMYlogin"] {
            assert_eq!(private(value).mask(&format!("got {value}")), "got <env:A>");
        }
    }

    #[test]
    fn the_long_parts_of_a_url_are_masked_alone() {
        let secrets = private(
            "https://ann:p%40ss-w0rd@Dummy0host1234.example/hooks/a1b2c3/d4e5f6?application_name=shop&x=dummyQuery1",
        );
        for (text, masked) in [
            ("p@ss-w0rd", "<env:A>"),
            ("dummy0host1234.example", "<env:A>.example"),
            ("POST /hooks/a1b2c3/d4e5f6", "POST /<env:A>"),
            ("application_name=shop&x=dummyQuery1", "application_name=shop&x=<env:A>"),
            ("cut at dummyQuer...", "cut at <env:A>..."),
        ] {
            assert_eq!(secrets.mask(text), masked);
        }
    }

    #[test]
    fn only_a_declared_secret_hides_a_public_name() {
        let host = "order-notifications";
        for (mut secrets, shown) in [(private(host), host), (secrets(&[("A", host)]), "<env:A>")] {
            secrets.keep_readable("order-notifications-1");
            assert_eq!(secrets.mask(host), shown);
        }
    }

    #[test]
    fn a_value_may_span_the_payloads_of_a_stream() {
        let mut payloads = [(1, "a hun"), (2, "hunter"), (1, "ter2 b")]
            .map(|(stream, text)| (stream, Bytes::from(text)));
        secrets(&[("A", "hunter2")])
            .mask_displayed_streams(payloads.iter_mut().map(|(stream, data)| (*stream, data)));
        assert_eq!(payloads.map(|(_, data)| data), ["a ***", "hunter", "**** b"]);
    }
}
