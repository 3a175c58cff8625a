//! A tool as `tools/list` describes it.

use holdover_standin::words::id_name;
use serde_json::Value;

use crate::words::{self, is_among};

const READ_VERBS: &str = "get list read search find show describe query fetch lookup view count \
    retrieve return browse inspect check status diff log history exist scan";
const CREATE_VERBS: &str = "create add new insert write set put save store push append register \
    open make post record remember upsert init";
const UPDATE_VERBS: &str = "update edit modify change patch replace increment decrement assign mark \
    complete close approve pay send transfer commit toggle run execute start stop publish subscribe";
const DELETE_VERBS: &str =
    "delete remove drop clear purge reset pop move rename cancel archive forget expire flush";

/// The likely effect of a tool. Tools are tried in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Role {
    Creator,
    Unknown,
    Updater,
    Deleter,
    Reader,
}

#[derive(Clone, Debug)]
pub(crate) struct Tool(pub(crate) Value);

impl Tool {
    pub(crate) fn name(&self) -> &str {
        self.0["name"].as_str().unwrap_or_default()
    }

    pub(crate) fn schema(&self) -> &Value {
        &self.0["inputSchema"]
    }

    pub(crate) fn read_only_hint(&self) -> Option<bool> {
        self.0["annotations"]["readOnlyHint"].as_bool()
    }

    pub(crate) fn is_idempotent(&self) -> bool {
        self.0["annotations"]["idempotentHint"].as_bool() == Some(true)
    }

    /// Guesses from the annotations, then the name, then the first word of the description.
    pub(crate) fn role(&self) -> Role {
        let verbs = [
            (READ_VERBS, Role::Reader),
            (CREATE_VERBS, Role::Creator),
            (UPDATE_VERBS, Role::Updater),
            (DELETE_VERBS, Role::Deleter),
        ];
        let hint = self.read_only_hint();
        if hint == Some(true) {
            return Role::Reader;
        }
        let description = words::of_name(self.0["description"].as_str().unwrap_or_default());
        let name = words::of_name(self.name());
        let mut roles = name.iter().chain(description.first()).filter_map(|word| {
            verbs.iter().find(|(list, _)| is_among(word, list)).map(|(_, role)| *role)
        });
        match roles.next() {
            // For example, `get_or_create_user`.
            Some(Role::Reader) if name.iter().any(|word| is_among(word, "or and")) => Role::Updater,
            Some(Role::Reader) | None if hint == Some(false) => Role::Updater,
            role => role.unwrap_or(Role::Unknown),
        }
    }

    /// The words of its name that are not known verbs.
    pub(crate) fn nouns(&self) -> Vec<String> {
        let verbs = [READ_VERBS, CREATE_VERBS, UPDATE_VERBS, DELETE_VERBS];
        let mut words = words::of_name(self.name());
        words.retain(|word| !verbs.iter().any(|list| is_among(word, list)));
        words
    }

    /// The argument that identifies a call across its retries.
    pub(crate) fn idempotency_key(&self) -> Option<&str> {
        let is_key = |(name, schema): &(&String, &Value)| {
            let description = schema["description"].as_str().unwrap_or_default();
            let text = format!("{} {description}", words::of_name(name).join(" ")).to_lowercase();
            let is_retry_id = self.is_idempotent()
                && (text.starts_with("request id") || text.starts_with("operation id"));
            let is_named = id_name::is_key(name) || id_name::is_client_token(name);
            // Unlike a request, a tool also explains its arguments.
            let is_described = ["idempoten", "dedup", "client token", "client request"]
                .iter()
                .any(|sign| text.contains(sign));
            is_retry_id || schema["type"] != "boolean" && (is_named || is_described)
        };
        self.schema()["properties"].as_object()?.iter().find(is_key).map(|(name, _)| name.as_str())
    }

    /// The way in which the tool promises that a retry has no further effect, if it does.
    pub(crate) fn retry_promise(&self) -> Option<String> {
        let key = self.idempotency_key().map(|key| format!("takes the idempotency key `{key}`"));
        key.or_else(|| self.is_idempotent().then(|| "declares `idempotentHint`".into()))
    }

    /// The remedy for a tool that repeats its effect and makes no such promise.
    pub(crate) const RETRY_REMEDY: &str =
        "Let it take an idempotency key, and store the key in the same transaction as the effect";

    /// In MCP 2025-11-25, the client has to ask for a task.
    pub(crate) fn requires_task(&self) -> bool {
        self.0["execution"]["taskSupport"] == "required"
    }
}
