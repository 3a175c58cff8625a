//! The errors with which a provider refuses a request.

use serde_json::{Value, json};

/// How far a refused request has got.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    /// It was malformed, so it leaves nothing and does not use up its key.
    Invalid,
    /// It leaves nothing, but its response is saved under its key.
    Rejected,
    /// A payment was attempted. Its objects and events remain, and its response is saved.
    Attempted,
}

#[derive(Debug)]
pub(super) struct Refusal {
    pub(super) status: u16,
    pub(super) stage: Stage,
    /// The field `error` of the response.
    pub(super) error: Value,
}

pub(super) type Refusable<T = Value> = Result<T, Refusal>;

impl Refusal {
    /// An empty `code` is none.
    pub(super) fn rejected(code: &str, message: &str) -> Self {
        let mut error = json!({ "type": "invalid_request_error", "message": message });
        if !code.is_empty() {
            error["code"] = code.into();
        }
        Self { status: 400, stage: Stage::Rejected, error }
    }

    pub(super) fn invalid(code: &str, parameter: &str, message: &str) -> Self {
        let mut refusal = Self { stage: Stage::Invalid, ..Self::rejected(code, message) };
        refusal.error["param"] = parameter.into();
        refusal
    }

    pub(super) fn missing_parameter(name: &str) -> Self {
        Self::invalid("parameter_missing", name, &format!("Missing required param: {name}."))
    }

    pub(super) fn no_such(kind: &str, id: &str) -> Self {
        Self::invalid("resource_missing", kind, &format!("No such {kind}: '{id:.255}'"))
    }
}
