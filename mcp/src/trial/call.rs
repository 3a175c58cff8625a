//! Tool calls in a workload, and the events that record their attempts.

use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

/// The placeholder that an agent replaces with a unique string.
const MADE_UP_TEXT: &str = "";

/// The placeholder that an agent replaces with a unique UUID.
pub(super) const MADE_UP_UUID: &str = "00000000-0000-0000-0000-000000000000";

/// One tool call in a plan.
///
/// The agent replaces each empty string and nil UUID in the arguments with a value that is unique
/// to the call and stable across its retries. This distinguishes a retry from a different call.
///
/// ```
/// use holdover_mcp::trial::Call;
/// use serde_json::json;
///
/// let call = Call::new("buy", json!({ "seats": 2, "order": "" }));
/// assert_eq!(call.to_string(), r#"buy {"order":"","seats":2}"#);
/// ```
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Call {
    /// The name of the tool.
    pub tool: String,
    /// The arguments.
    #[serde(default)]
    pub arguments: Fields,
}

impl Call {
    /// Creates a call with arguments such as `json!({ "seats": 2 })`.
    ///
    /// # Panics
    ///
    /// Panics if `arguments` is not a JSON object, as MCP requires.
    pub fn new(tool: &str, arguments: Value) -> Self {
        let Value::Object(arguments) = arguments else {
            panic!("the arguments of {tool} must be a JSON object, found {arguments}")
        };
        Self { tool: tool.into(), arguments: Fields(arguments) }
    }

    /// Replaces the placeholders with values that are unique to this call.
    pub(super) fn made_up(mut self, agent: usize, number: usize) -> Self {
        let text = format!("agent-{}-{}", agent + 1, number + 1);
        let uuid = format!("00000000-0000-4000-8000-{:06x}{:06x}", agent + 1, number + 1);
        self.arguments.0.values_mut().for_each(|value| make_up(value, &text, &uuid));
        self
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:?}", self.tool, self.arguments)
    }
}

fn make_up(value: &mut Value, text: &str, uuid: &str) {
    match value {
        Value::String(given) if given == MADE_UP_TEXT => text.clone_into(given),
        Value::String(given) if given == MADE_UP_UUID => uuid.clone_into(given),
        Value::Array(items) => items.iter_mut().for_each(|item| make_up(item, text, uuid)),
        Value::Object(fields) => fields.values_mut().for_each(|field| make_up(field, text, uuid)),
        _ => {}
    }
}

/// A JSON object whose `Debug` output is JSON.
#[derive(Clone, PartialEq, Default, Serialize, Deserialize)]
pub struct Fields(pub Map<String, Value>);

impl fmt::Debug for Fields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = serde_json::to_string(&self.0).map_err(|_| fmt::Error)?;
        f.write_str(&text)
    }
}

/// An event that an agent emits about one of its calls. Custom rules can check these events.
#[derive(Clone, Debug, Serialize)]
pub enum Attempt {
    /// The call was sent, possibly as a retry.
    Sent {
        /// The call's id, such as `agent-2-1` for the second agent's first call.
        call: String,
        /// The tool.
        tool: String,
        /// The arguments.
        arguments: Fields,
        /// The server's host name.
        to: String,
    },
    /// The tool reported success.
    Done {
        /// The call's id.
        call: String,
        /// The response's structured content, or empty if it has none.
        answer: Fields,
    },
    /// The server or the tool returned an error.
    Refused {
        /// The call's id.
        call: String,
        /// The error message.
        why: String,
    },
    /// No response arrived, so the outcome is unknown.
    Unanswered {
        /// The call's id.
        call: String,
    },
}
