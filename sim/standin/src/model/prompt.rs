//! What a model is asked, in any dialect.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::failure;
use super::tools::{self, CUSTOM_INPUT, Tool, ToolForm};
use crate::notice::Notice;

#[derive(Clone)]
pub(super) struct ToolCall {
    pub(super) id: String,
    pub(super) tool: String,
    pub(super) arguments: Value,
    pub(super) form: ToolForm,
}

impl ToolCall {
    /// Reads `name` and `arguments`, which is JSON in a string.
    pub(super) fn read(id: &Value, function: &Value) -> Self {
        let arguments = &function["arguments"];
        let parsed = arguments.as_str().and_then(|text| serde_json::from_str(text).ok());
        let is_custom = function["type"] == "custom_tool_call";
        Self {
            id: string(id),
            tool: string(&function["name"]),
            arguments: if is_custom {
                json!({ CUSTOM_INPUT: function[CUSTOM_INPUT] })
            } else {
                parsed.unwrap_or_else(|| arguments.clone())
            },
            form: ToolForm { namespace: function["namespace"].as_str().map(Into::into), is_custom },
        }
    }

    /// A client may drop the namespace when it sends the call back.
    pub(super) fn is_of(&self, tool: &Tool) -> bool {
        self.tool == tool.name
            && (self.form.namespace.is_none() || self.form.namespace == tool.form.namespace)
    }

    /// Its id as an item of a response, which differs from that of the call.
    pub(super) fn item_id(&self) -> String {
        self.id.replacen("call", "fc", 1)
    }
}

/// One step of a conversation.
#[derive(Clone)]
pub(super) enum Entry {
    User(String),
    /// A message of the model without a call.
    Answer,
    Call(ToolCall),
    /// The result of the call with this id.
    Result {
        id: String,
        has_failed: bool,
    },
}

impl Entry {
    pub(super) fn result(id: &Value, content: &Value) -> Self {
        Self::Result { id: string(id), has_failed: failure::is_reported(&text_of(content)) }
    }
}

#[derive(PartialEq, Eq, Default)]
pub(super) enum ToolChoice {
    #[default]
    Auto,
    Never,
    Any,
    Named(String),
}

impl ToolChoice {
    /// Reads the forms of all dialects, which do not contradict each other.
    pub(super) fn read(choice: &Value) -> Self {
        if let Some(name) = choice["name"].as_str().or(choice["function"]["name"].as_str()) {
            return Self::Named(name.into());
        }
        let modes = [choice, &choice["mode"], &choice["allowed_tools"]["mode"], &choice["type"]];
        match modes.into_iter().find_map(Value::as_str) {
            Some("none") => Self::Never,
            Some("required" | "any") => Self::Any,
            _ => Self::Auto,
        }
    }
}

/// The form that an answer must have.
#[derive(Default)]
pub(super) enum AnswerFormat {
    #[default]
    Text,
    Json,
    Schema(Value),
}

impl AnswerFormat {
    pub(super) fn read(format: &Value) -> Self {
        if let Some(schema) = format.get("schema").or(format["json_schema"].get("schema")) {
            Self::Schema(schema.clone())
        } else if format["type"] == "json_object" {
            Self::Json
        } else {
            Self::Text
        }
    }
}

#[derive(Default)]
pub(super) struct Prompt {
    pub(super) entries: Vec<Entry>,
    pub(super) tools: Vec<Tool>,
    /// The offered tools that the model cannot call.
    pub(super) uncallable: Vec<Notice>,
    pub(super) choice: ToolChoice,
    /// Whether a response may have only one call.
    pub(super) is_serial: bool,
    pub(super) format: AnswerFormat,
}

impl Prompt {
    /// Adds the tool that was read from a definition, or else a notice.
    pub(super) fn offer(&mut self, definition: &Value, tool: Option<Tool>) {
        match tool {
            Some(tool) => self.tools.push(tool),
            None => self.uncallable.push(tools::uncallable(definition)),
        }
    }

    /// The schemas of its tools and of its answer.
    pub(super) fn schemas(&mut self) -> impl Iterator<Item = &mut Value> {
        let answer =
            if let AnswerFormat::Schema(schema) = &mut self.format { Some(schema) } else { None };
        self.tools.iter_mut().map(|tool| &mut tool.schema).chain(answer)
    }

    /// Removes the tools that a `tool_choice` with a list does not allow.
    pub(super) fn restrict_tools(&mut self, choice: &Value) {
        let allowed = choice["tools"].as_array().or(choice["allowed_tools"]["tools"].as_array());
        if let Some(allowed) = allowed {
            self.tools.retain(|tool| {
                let name = &tool.name;
                allowed.iter().any(|own| own["name"] == *name || own["function"]["name"] == *name)
            });
        }
    }

    /// Inserts the calls of which the request has only the results.
    pub(super) fn restore_calls(&mut self, issued: &BTreeMap<String, Entry>) {
        let mut missing = BTreeMap::new();
        for (index, entry) in self.entries.iter().enumerate().rev() {
            match entry {
                Entry::Result { id, .. } => drop(missing.insert(id.clone(), index)),
                Entry::Call(call) => drop(missing.remove(&call.id)),
                Entry::User(_) | Entry::Answer => {}
            }
        }
        let calls = missing.iter().filter_map(|(id, index)| Some((*index, issued.get(id)?)));
        for (index, call) in calls.collect::<BTreeMap<_, _>>().into_iter().rev() {
            self.entries.insert(index, call.clone());
        }
    }

    /// The entries since the user replied to an answer. A message that an agent inserts between its calls starts
    /// no new turn, or the calls would never end.
    fn turn(&self) -> &[Entry] {
        let mut pairs = self.entries.windows(2);
        let answer = pairs.rposition(|pair| matches!(pair, [Entry::Answer, Entry::User(_)]));
        &self.entries[answer.map_or(0, |index| index + 1)..]
    }

    /// The calls of the current turn.
    pub(super) fn calls(&self) -> impl DoubleEndedIterator<Item = &ToolCall> {
        self.turn()
            .iter()
            .filter_map(|entry| if let Entry::Call(call) = entry { Some(call) } else { None })
    }

    /// The user's messages of the current turn.
    pub(super) fn user_text(&self) -> String {
        let texts = self
            .turn()
            .iter()
            .filter_map(|entry| if let Entry::User(text) = entry { Some(&**text) } else { None });
        texts.collect::<Vec<_>>().join("\n")
    }

    /// Whether a tool has failed in the current turn.
    pub(super) fn has_failure(&self) -> bool {
        self.turn().iter().any(|entry| matches!(entry, Entry::Result { has_failed: true, .. }))
    }

    /// The tool of each result with which the conversation ends, if it is known.
    pub(super) fn latest_results(&self) -> Vec<Option<&str>> {
        let entries =
            self.entries.iter().rev().take_while(|entry| !matches!(entry, Entry::User(_)));
        let mut entries = entries.skip_while(|entry| !matches!(entry, Entry::Result { .. }));
        let mut tools = Vec::new();
        while let Some(Entry::Result { id, .. }) = entries.next() {
            let call = self.calls().rfind(|call| call.id == *id).or(self.calls().next_back());
            tools.push(call.map(|call| &*call.tool));
        }
        tools
    }
}

pub(super) fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().into()
}

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The text of a message's content, which is a string or a list of parts.
pub(super) fn text_of(content: &Value) -> String {
    let parts = items(content).filter_map(|part| part.as_str().or(part["text"].as_str()));
    content.as_str().into_iter().chain(parts).collect::<Vec<_>>().join("\n")
}
