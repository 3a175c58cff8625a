//! Whether a tool's result reports an error.
//!
//! Agents hand an error to their model, which tells the user. A stand-in that answered "Done." all the same would
//! make each of them lose work in silence.

use serde_json::Value;

use crate::words;

const FAILURES: &str =
    "error exception failed failure sorry timed timeout traceback unable unavailable";

/// An error says so early. A document may have any word further on.
const OPENING_CHARS: usize = 100;

pub(super) fn is_reported(result: &str) -> bool {
    match serde_json::from_str(result) {
        Ok(Value::Object(fields)) => {
            fields.iter().any(|(name, value)| is_failed_field(name, value))
        }
        Ok(Value::Array(_)) => false,
        _ => is_failed_text(result),
    }
}

fn is_failed_field(name: &str, value: &Value) -> bool {
    if words::has_any(name, "error errors exception") {
        !matches!(&*words::text(value), "null" | "false" | "0" | "" | "[]" | "{}")
    } else if words::is_among(name, "ok success") {
        *value == false
    } else {
        words::is_among(name, "status result message") && value.as_str().is_some_and(is_failed_text)
    }
}

fn is_failed_text(text: &str) -> bool {
    let opening: String = text.chars().take(OPENING_CHARS).collect();
    let parts: Vec<_> = words::tokens(&opening).flat_map(words::split).collect();
    let is_denial = |index: Option<usize>, list| {
        index.and_then(|index| parts.get(index)).is_some_and(|word| words::is_among(word, list))
    };
    parts.iter().enumerate().any(|(index, word)| {
        words::is_among(word, FAILURES)
            && !is_denial(index.checked_sub(1), "no without 0")
            && !is_denial(Some(index + 1), "none null false")
    })
}

#[cfg(test)]
mod tests {
    use super::is_reported;

    #[test]
    fn an_absent_error_is_no_failure() {
        let failures =
            ["An error occurred", "ConnectionError()", "timed out", r#"{"isError": true}"#];
        assert!(failures.into_iter().all(is_reported));
        let others = ["ok", "No error", "{'error': None}", r#"{"errors": [], "timeout": 30}"#];
        assert!(!others.into_iter().any(is_reported));
    }
}
