//! The record of which fields a line really had, so that reports never show a placeholder.

use std::sync::Arc;

use holdover_events::event::Event;
use holdover_events::event::line::{Field, Fields, Value};

/// A set of fields.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct FieldSet(u64);

impl FieldSet {
    pub fn of(fields: impl IntoIterator<Item = Field>) -> Self {
        Self(fields.into_iter().fold(0, |bits, field| bits | 1 << field as u8))
    }

    #[inline]
    pub fn has(self, field: Field) -> bool {
        self.0 & 1 << field as u8 != 0
    }

    #[inline]
    #[must_use]
    pub fn with(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }
}

/// The difference between a line and the [`Event`] made from it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Logged {
    /// The fields that were present and readable. The event has placeholders for the rest.
    pub present: FieldSet,
    /// The original text of opaque values, for which the event has a digest.
    pub opaque: Option<Arc<Vec<(Field, String)>>>,
}

impl Logged {
    pub fn original(&self, field: Field) -> Option<&str> {
        let mut opaque = self.opaque.iter().flat_map(|all| all.iter());
        opaque.find(|(own, _)| *own == field).map(|(_, text)| text.as_str())
    }

    /// Returns the logged value for a value of the event, or `None` for a placeholder.
    pub fn value<'a>(&'a self, field: Field, value: &Value<'a>) -> Option<Value<'a>> {
        if let Some(original) = self.original(field) {
            return Some(original.into());
        }
        // A plain version number is stored as a version of incarnation 0.
        let number = match value {
            Value::Text(text) if is_version(field) => {
                text.strip_prefix("v0.").and_then(|number| number.parse().ok())
            }
            _ => None,
        };
        self.present.has(field).then(|| number.map_or_else(|| value.clone(), Value::Number))
    }

    /// Replaces the event's hashes and versions in an explanation with the logged values.
    pub fn restore(&self, event: &Event, explanation: &mut String) {
        /// Explanations abbreviate a hash to `sha256:` and eight digits.
        const SHORT_HASH_BYTES: usize = 15;
        let fields = Fields::from(event);
        for (field, value) in fields.iter() {
            let (stored, logged) = (value.to_string(), self.value(field, value));
            match logged {
                Some(logged) if logged == *value => {}
                Some(logged) if is_version(field) => {
                    let shown = stored.strip_prefix("v0.").unwrap_or(&stored);
                    let words = explanation.split(' ').map(|word| match word.strip_prefix(shown) {
                        Some(rest @ ("" | ",")) => format!("{logged}{rest}"),
                        _ => word.to_owned(),
                    });
                    *explanation = words.collect::<Vec<_>>().join(" ");
                }
                _ if is_hash(field) => {
                    let logged =
                        logged.map_or_else(|| NOT_LOGGED.into(), |logged| logged.to_string());
                    *explanation = explanation
                        .replace(&format!("{}...", &stored[..SHORT_HASH_BYTES]), &logged);
                }
                _ => {}
            }
        }
    }
}

/// The placeholder for a missing name.
pub const NOT_LOGGED: &str = "(not logged)";

pub(crate) fn is_hash(field: Field) -> bool {
    use Field::{FirstIntentHash, IntentHash, PayloadHash, ReceiptIntentHash, ReceiptPayloadHash};
    matches!(
        field,
        IntentHash | FirstIntentHash | ReceiptIntentHash | PayloadHash | ReceiptPayloadHash
    )
}

pub(crate) fn is_version(field: Field) -> bool {
    use Field::{
        Expected, ReceiptVersionAfter, ReceiptVersionBefore, Version, VersionAfter, VersionBefore,
    };
    matches!(
        field,
        Version
            | VersionBefore
            | VersionAfter
            | Expected
            | ReceiptVersionBefore
            | ReceiptVersionAfter
    )
}
