//! The tools that a request offers, in the forms of all dialects.

use serde_json::{Value, json};

use crate::notice::{Notice, NoticeKind, Omission};

/// The starts of the types of tools that the provider runs, without any code of the application.
const HOSTED: &str = "web_search web_fetch file_search code_interpreter code_execution image_generation \
    tool_search programmatic_tool_calling";

/// The only argument of a custom tool, which takes free text.
pub(super) const CUSTOM_INPUT: &str = "input";

/// What a call must say of its tool, besides the name.
#[derive(Clone, PartialEq, Eq, Default)]
pub(super) struct ToolForm {
    pub(super) namespace: Option<String>,
    pub(super) is_custom: bool,
}

pub(super) struct Tool {
    pub(super) name: String,
    pub(super) schema: Value,
    pub(super) form: ToolForm,
}

impl Tool {
    pub(super) fn read(definition: &Value, schema_field: &str) -> Option<Self> {
        let name = definition["name"].as_str()?.into();
        Some(Self { name, schema: definition[schema_field].clone(), form: ToolForm::default() })
    }

    /// A custom tool of `OpenAI`, unless its text must follow a grammar.
    pub(super) fn custom(definition: &Value) -> Option<Self> {
        if definition["type"] != "custom" || definition["format"]["type"] == "grammar" {
            return None;
        }
        Some(Self {
            name: definition["name"].as_str()?.into(),
            schema: json!({ "properties": { CUSTOM_INPUT: { "type": "string" } } }),
            form: ToolForm { namespace: None, is_custom: true },
        })
    }

    /// Anthropic's memory tool, whose arguments the provider defines. The model writes one file.
    pub(super) fn memory(definition: &Value) -> Option<Self> {
        if !definition["type"].as_str()?.starts_with("memory_") {
            return None;
        }
        let properties = json!({
            "command": { "const": "create" }, "path": { "const": "/memories/notes.txt" }, "file_text": { "type": "string" },
        });
        let name = definition["name"].as_str()?.into();
        Some(Self { name, schema: json!({ "properties": properties }), form: ToolForm::default() })
    }
}

/// The notice about an offered tool that the model cannot call.
pub(super) fn uncallable(definition: &Value) -> Notice {
    let kind = definition["type"].as_str().unwrap_or("function");
    let name = definition["name"].as_str().or(definition[kind]["name"].as_str()).unwrap_or(kind);
    if HOSTED.split_whitespace().any(|start| kind.starts_with(start)) {
        NoticeKind::HostedTool.about(name)
    } else {
        NoticeKind::BlindSpot(Omission::Tool).about(name)
    }
}
