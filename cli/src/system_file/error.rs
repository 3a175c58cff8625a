//! Errors in a system file, with their line and a suggestion.

use std::fmt;
use std::fmt::Display;
use std::path::Path;

use holdover_engine::evidence::conceal_urls;
use toml::de::{DeTable, DeValue};

use crate::near;

/// Long enough for the message that lists every kind of fault.
const MESSAGE_CHARS_MAX: usize = 900;

/// A value that is well-formed but not acceptable.
pub(super) struct Invalid {
    /// The table keys and array indices that lead to the value.
    path: Vec<String>,
    pub(super) message: String,
}

impl Invalid {
    /// Fails at the first of `keys` that is set, because the table lacks the `needed` one.
    pub(super) fn reject_without(needed: &str, keys: &[(&str, bool)]) -> Result<(), Self> {
        match keys.iter().find(|(_, is_set)| *is_set) {
            Some((key, _)) => Err(Self::at(key, format!("`{key}` needs {needed}"))),
            None => Ok(()),
        }
    }

    pub(super) fn at(key: impl Display, message: impl Display) -> Self {
        Self { path: vec![key.to_string()], message: message.to_string() }
    }

    /// Prefixes the path with that of the enclosing table.
    pub(super) fn within(mut self, key: impl Display) -> Self {
        self.path.insert(0, key.to_string());
        self
    }

    /// Describes the error at the line of its key or, if that is absent, of the enclosing table.
    pub(super) fn describe(&self, file: &Path, text: &str) -> String {
        let root = DeTable::parse(text).ok().map(|table| DeValue::Table(table.into_inner()));
        let values = self.path.iter().scan(root.as_ref(), |parent, key| {
            let value = match (*parent)? {
                DeValue::Array(items) => items.get(key.parse::<usize>().ok()?),
                table => table.get(key.as_str()),
            }?;
            *parent = Some(value.get_ref());
            Some(value.span().start)
        });
        locate(file, text, values.last().unwrap_or(0), &self.message)
    }
}

pub(super) fn describe_syntax(file: &Path, text: &str, error: &toml::de::Error) -> String {
    let mut message = error.message().to_owned();
    for (serde_term, term) in [
        ("unknown field", "unknown key"),
        ("missing field", "missing key"),
        ("unknown variant", "unknown value"),
        ("expected usize", "expected a positive integer"),
        ("expected a sequence", "expected a list"),
    ] {
        message = message.replacen(serde_term, term, 1);
    }
    if let Some((unknown, accepted)) = message.rsplit_once(", expected ")
        && unknown.starts_with("unknown ")
    {
        let written = unknown.split('`').nth(1).unwrap_or_default().to_lowercase();
        let suggestion = near::word(&written, accepted.split('`').skip(1).step_by(2));
        message = format!("{unknown}{suggestion}; expected {accepted}");
    }
    let offset = error.span().map_or(0, |span| span.start);
    if text
        .get(offset..)
        .and_then(|rest| rest.lines().next())
        .is_some_and(|rest| rest.contains('\u{a0}'))
    {
        message += "; the line contains a no-break space";
    }
    if text.get(..offset).is_some_and(|before| before.ends_with('\\')) {
        message += "; a backslash is literal in single quotes";
    }
    locate(file, text, offset, &message)
}

fn locate(file: &Path, text: &str, offset: usize, message: &str) -> String {
    let line = text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1;
    let message = conceal_urls(message);
    format!("{}:{line}: {message:.MESSAGE_CHARS_MAX$}", file.display())
}

/// An error whose lines stay readable when a test unwraps it.
pub(super) struct Readable(pub(super) String);

impl fmt::Display for Readable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.0)
    }
}

impl fmt::Debug for Readable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, formatter)
    }
}

impl std::error::Error for Readable {}
