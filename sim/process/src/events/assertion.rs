//! Assertions of the Antithesis SDKs, which write JSON Lines to `ANTITHESIS_SDK_LOCAL_OUTPUT`.

use serde::Deserialize;
use serde_json::Value;

use crate::machine::output::SDK_MESSAGE;

/// An assertion that a program declared or evaluated. Watchers receive it as `Sight::Shown`.
///
/// A violated `always` or `unreachable` assertion breaks a rule that is named by its message.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct Assertion {
    /// The message, which identifies the assertion.
    pub message: String,
    /// Whether the program reached the assertion. An entry of the SDK's catalogue only declares it.
    #[serde(rename = "hit")]
    pub is_reached: bool,
    /// Whether some run has to reach the assertion.
    #[serde(rename = "must_hit")]
    pub must_be_reached: bool,
    assert_type: AssertType,
    /// The Python and TypeScript SDKs pass on any value, and JSON omits `undefined`.
    #[serde(default)]
    condition: Value,
    #[serde(skip)]
    is_from_javascript: bool,
    #[serde(default)]
    details: Value,
    #[serde(default)]
    location: Value,
}

/// The meaning of an [`Assertion`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum AssertionKind {
    /// `always`, `always_or_unreachable` or `unreachable`.
    Rule,
    /// `sometimes` or `reachable`.
    Situation,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum AssertType {
    Always,
    Sometimes,
    Reachability,
}

impl Assertion {
    /// Returns whether this is a property of every run or a coverage goal.
    pub fn kind(&self) -> AssertionKind {
        match (self.assert_type, self.must_be_reached) {
            (AssertType::Always, _) | (AssertType::Reachability, false) => AssertionKind::Rule,
            _ => AssertionKind::Situation,
        }
    }

    /// Returns whether the program reached the assertion and it was true.
    pub fn is_satisfied(&self) -> bool {
        let is_reachability = self.assert_type == AssertType::Reachability;
        self.is_reached && if is_reachability { self.must_be_reached } else { self.is_true() }
    }

    fn is_true(&self) -> bool {
        match &self.condition {
            Value::Null => false,
            Value::Bool(value) => *value,
            Value::Number(number) => number.as_f64() != Some(0.0),
            Value::String(text) => !text.is_empty(),
            Value::Array(items) => self.is_from_javascript || !items.is_empty(),
            Value::Object(fields) => self.is_from_javascript || !fields.is_empty(),
        }
    }

    pub(super) fn violation(&self) -> Option<String> {
        if self.kind() != AssertionKind::Rule || !self.is_reached || self.is_satisfied() {
            return None;
        }
        let file = self.location["file"].as_str().and_then(|path| path.rsplit('/').next());
        let place = file.map(|file| format!(" at {file}:{}", self.location["begin_line"]));
        let details = self.details.as_object().filter(|details| !details.is_empty());
        let details = details.map(|_| format!(": {}", self.details));
        Some(format!(
            "the assertion{} failed{}",
            place.unwrap_or_default(),
            details.unwrap_or_default()
        ))
    }
}

/// Removes an SDK's message from the end of a line, and parses it if it is an assertion.
pub(super) fn split_off(line: &[u8]) -> (&[u8], serde_json::Result<Option<Assertion>>) {
    #[derive(Deserialize)]
    struct Message {
        antithesis_assert: Option<Assertion>,
    }
    // The SDK shares the stream, so its message may follow an unfinished line.
    let Some(start) = line.windows(SDK_MESSAGE.len()).position(|bytes| bytes == SDK_MESSAGE) else {
        return (line, Ok(None));
    };
    let message = serde_json::from_slice::<Message>(&line[start..]);
    // Of the two SDKs with untyped conditions, only Python's puts a space after a colon. Their version
    // messages would not do, because processes in both languages can share a stream.
    let is_from_javascript = line[start..].starts_with(br#"{"antithesis_assert":{"#);
    let assertion =
        |message: Message| Some(Assertion { is_from_javascript, ..message.antithesis_assert? });
    (&line[..start], message.map(assertion))
}
