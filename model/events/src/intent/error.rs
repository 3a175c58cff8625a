//! The error type for intents.

/// The largest integer that canonical JSON represents exactly, because its numbers are IEEE 754
/// doubles.
pub(super) const LARGEST_EXACT: u64 = (1 << 53) - 1;

/// An error parsing or sealing an intent.
#[derive(Debug, thiserror::Error)]
pub enum IntentError {
    /// The text is not an intent.
    #[error("not an intent (line {line}, column {column}): {problem}")]
    Text {
        /// The line of the text, from 1.
        line: usize,
        /// The column in bytes, from 1.
        column: usize,
        /// The field, the problem and the expected input.
        problem: String,
    },
    /// A number is too large for JSON to represent exactly. Rounding it would give different
    /// intents the same hash.
    #[error(
        "{field} is {value}: canonical JSON keeps whole numbers exact only up to 2^53-1 ({LARGEST_EXACT})"
    )]
    Inexact {
        /// The field, with its path.
        field: &'static str,
        /// The field's value.
        value: u64,
    },
    /// A name contains a slash, so two targets could have the same resource name.
    #[error(
        "{field} is {value:?}: a slash makes the resource name ambiguous; only target.resource \
         may have slashes"
    )]
    Slash {
        /// The field, with its path.
        field: &'static str,
        /// The field's value.
        value: String,
    },
    /// The record has no canonical form.
    #[error("the intent has no canonical form: {0}")]
    Canonical(#[from] serde_json::Error),
}
