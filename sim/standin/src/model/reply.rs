//! A scripted reply of a model.

use serde_json::{Map, Value};

use crate::error::DefinitionError;

/// What a model says or calls when a request meets some conditions. The first reply that fits applies.
///
/// ```
/// # use holdover_standin::ModelReply;
/// let refund = ModelReply::new().user("refund").call("refund", serde_json::json!({ "order": "A7" }))?;
/// let done = ModelReply::new().after("refund").say("Done.");
/// # Ok::<(), holdover_standin::DefinitionError>(())
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct ModelReply {
    /// In lower case.
    pub(super) user: Option<String>,
    pub(super) after: Option<String>,
    pub(super) text: Option<String>,
    pub(super) calls: Vec<(String, Map<String, Value>)>,
}

impl ModelReply {
    /// Creates a reply to any message of the user. Without [`say`](Self::say) or [`call`](Self::call), it is an
    /// answer in the model's own words.
    pub fn new() -> Self {
        Self::default()
    }

    /// Applies only if the user's latest message has this text, in any case.
    pub fn user(self, text: &str) -> Self {
        Self { user: Some(text.to_lowercase()), ..self }
    }

    /// Applies to the result of this tool, instead of to the user's message.
    pub fn after(self, tool: &str) -> Self {
        Self { after: Some(tool.into()), ..self }
    }

    /// Answers with exactly this text. After a tool's error, the model reports that instead, unless the text does.
    pub fn say(self, text: &str) -> Self {
        Self { text: Some(text.into()), ..self }
    }

    /// The tools that it follows or calls.
    pub(super) fn tools(&self) -> impl Iterator<Item = &String> {
        self.after.iter().chain(self.calls.iter().map(|(tool, _)| tool))
    }

    /// Adds a call. The required arguments that it leaves out come from the tool's schema.
    ///
    /// # Errors
    ///
    /// Fails if the tool has no name, or the arguments are no object.
    pub fn call(mut self, tool: &str, arguments: Value) -> Result<Self, DefinitionError> {
        if tool.is_empty() || tool.contains(char::is_whitespace) {
            return Err(DefinitionError(format!(
                "expected the name of a tool, such as \"refund\", found {tool:?}"
            )));
        }
        let Value::Object(arguments) = arguments else {
            return Err(DefinitionError(
                "expected arguments by their names, such as { order = \"A7\" }".into(),
            ));
        };
        self.calls.push((tool.into(), arguments));
        Ok(self)
    }
}
