//! Offers the key of a route with which a stand-in would refuse a write, as the real API may.

use std::cmp::Ordering;

use holdover_standin::words::{is_among, split};
use holdover_standin::{Counter, Write};

use crate::setting_text::toml_key;

/// The last words of the fields that APIs commonly keep unique.
const NAMES: &str = "name slug login username handle reference sku";

/// A condition that two writes suggest, with its field.
#[doc(hidden)]
pub enum Offer {
    Fence(String),
    Version(String),
    Unique(String),
}

impl Offer {
    /// The conditions that would have refused an older write, which has landed last.
    pub fn against_overwrite([newer, older]: [&Write; 2]) -> Vec<Self> {
        let unchecked = |newer: &Option<Counter>, older: &Option<Counter>| {
            let (newer, older) = newer.as_ref().zip(older.as_ref())?;
            (!older.is_enforced && newer.name == older.name)
                .then(|| (older.name.clone(), older.value.cmp(&newer.value)))
        };
        let [newer, older] = [&newer.preconditions, &older.preconditions];
        if let Some((field, Ordering::Less)) = unchecked(&newer.epoch, &older.epoch) {
            return vec![Self::Fence(field)];
        }
        match unchecked(&newer.version, &older.version) {
            // A fence would also refuse a version that has fallen.
            Some((field, Ordering::Less)) => vec![Self::Version(field.clone()), Self::Fence(field)],
            Some((field, Ordering::Equal)) => vec![Self::Version(field)],
            Some((_, Ordering::Greater)) | None => Vec::new(),
        }
    }

    /// The conditions that would have refused the second of two effects.
    pub fn against_repetition([first, second]: [&Write; 2]) -> Vec<Self> {
        let is_name = |field: &str| split(field).last().is_some_and(|word| is_among(word, NAMES));
        let mut shared = second.parameters.iter().filter(|(field, value)| {
            // An item of a list is not a field of the object.
            !field.contains(char::is_numeric) && first.parameters.get(*field) == Some(value)
        });
        let name = shared.find(|(field, _)| is_name(field));
        Vec::from_iter(name.map(|(field, _)| Self::Unique(field.clone())))
    }

    /// A sentence for each offer on a write to a host, with the keys of a system file or else in Rust.
    pub fn sentences(offers: &[Self], host: &str, write: &Write, is_file: bool) -> Option<String> {
        let sentences = offers.iter().map(|offer| offer.sentence(host, write, is_file));
        sentences.reduce(|text, next| format!("{text} {next}"))
    }

    fn sentence(&self, host: &str, write: &Write, is_file: bool) -> String {
        let (Self::Fence(field) | Self::Version(field) | Self::Unique(field)) = self;
        let quoted = toml::Value::from(&**field);
        let (refused, key, method) = match self {
            Self::Fence(_) => (
                "below the highest that it has seen",
                format!("fence = {{ field = {quoted} }}"),
                "Route::fence",
            ),
            Self::Version(_) => {
                ("that is not the next one", format!("version = {quoted}"), "Route::version")
            }
            Self::Unique(_) => {
                ("that another object has", format!("unique = [{quoted}]"), "Route::unique")
            }
        };
        let setting = match &write.route {
            _ if !is_file => format!("use `{method}`"),
            Some(_) => format!("give its route `{key}`"),
            None => format!(
                "add [[hosts.{}.routes]] with `request = {}` and `{key}`",
                toml_key(host),
                toml::Value::from(&*write.operation)
            ),
        };
        format!("If the real API refuses any `{}` {refused}, {setting}.", field.escape_debug())
    }
}
