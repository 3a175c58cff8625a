//! The content of a tool's final result.

use serde_json::{Deserializer, Map, Value};

use crate::call::Fields;
use crate::words;

/// Many servers report an error in a successful result. One of these is then near its start.
const FAILURE_PHRASES: [&str; 11] = [
    "error",
    "failed",
    "exception",
    "invalid",
    "denied",
    "cannot",
    "could not",
    "unable to",
    "not found",
    "no such",
    "does not exist",
];
const FAILURE_WORDS_MAX: usize = 16;

pub(crate) struct Response {
    pub(crate) structured: Value,
    pub(crate) text: String,
}

impl Response {
    pub(crate) fn new(result: &Value) -> Self {
        let blocks = result["content"].as_array().into_iter().flatten();
        let texts: Vec<_> = blocks
            .filter_map(|block| block["text"].as_str().or(block["resource"]["text"].as_str()))
            .collect();
        Self { structured: result["structuredContent"].clone(), text: texts.join("\n") }
    }

    /// The structured content if it is an object, and any content that this leaves out.
    pub(crate) fn into_parts(self) -> (Fields, Option<String>) {
        let is_copy =
            serde_json::from_str::<Value>(&self.text).is_ok_and(|text| text == self.structured);
        let text = Some(self.text).filter(|text| !is_copy && !text.is_empty());
        match self.structured {
            Value::Object(fields) => (Fields(fields), text),
            Value::Null => (Fields::default(), text),
            other => (Fields::default(), text.or_else(|| Some(other.to_string()))),
        }
    }

    /// The content as JSON if it is that, and otherwise as a string.
    pub(crate) fn content(&self) -> Value {
        let is_structured = self.structured.as_object().is_some_and(|fields| !fields.is_empty());
        unwrapped(if is_structured || self.text.is_empty() && !self.structured.is_null() {
            self.structured.clone()
        } else {
            self.text.clone().into()
        })
    }

    /// Narrows the content to the part at a path such as `graph.entities`.
    pub(crate) fn select(&self, path: &str) -> Result<Self, String> {
        let content = self.content();
        let part = at_path(&content, path)
            .ok_or_else(|| format!("the response has no `{path}`: {content}"))?;
        Ok(Self { text: part.to_string(), structured: part.clone() })
    }

    /// Reads a list: an array, an object with one array, or one JSON text block per item.
    pub(crate) fn list(&self) -> Option<Vec<Fields>> {
        let items = only_array(&self.structured).cloned().or_else(|| {
            let blocks: Vec<Value> =
                Deserializer::from_str(&self.text).into_iter().collect::<Result<_, _>>().ok()?;
            match &blocks[..] {
                [block] if only_array(block).is_some() => only_array(block).cloned(),
                _ => (self.structured.is_null() && blocks.iter().all(Value::is_object))
                    .then_some(blocks),
            }
        })?;
        let fields = |item| match item {
            Value::Object(fields) => Fields(fields),
            other => Fields(Map::from_iter([("effect".into(), other)])),
        };
        Some(items.into_iter().map(fields).collect())
    }
}

/// Removes the wrappers that the SDKs put around lists and text, and parses JSON in text.
fn unwrapped(value: Value) -> Value {
    match value {
        Value::Object(fields)
            if fields.len() == 1
                && fields.keys().all(|name| words::is_among(name, "result content text")) =>
        {
            fields.into_values().next().map_or(Value::Null, unwrapped)
        }
        Value::String(text) => {
            let blocks: Result<Vec<Value>, _> = Deserializer::from_str(&text).into_iter().collect();
            let is_collection = |block: &Value| block.is_object() || block.is_array();
            match blocks.ok().filter(|all| !all.is_empty() && all.iter().all(is_collection)) {
                Some(mut blocks) if blocks.len() == 1 => unwrapped(blocks.remove(0)),
                Some(blocks) => blocks.into(),
                None => text.into(),
            }
        }
        other => other,
    }
}

/// The part of a value at a path such as `entities.0.name`.
pub(crate) fn at_path<'a>(value: &'a Value, path: &str) -> Option<&'a Value> {
    value.pointer(&format!("/{}", path.replace('.', "/")))
}

/// Whether the content of a successful result describes a failure.
pub(crate) fn describes_failure(content: &Value) -> bool {
    if let Value::String(text) = content {
        let line = text.lines().next().unwrap_or_default().to_lowercase();
        let start: Vec<_> = words::tokens(&line).take(FAILURE_WORDS_MAX).collect();
        let start = format!(" {} ", start.join(" "));
        return FAILURE_PHRASES.iter().any(|phrase| start.contains(&format!(" {phrase} ")));
    }
    let error = &content["error"];
    error.is_object()
        || *error == true
        || error.as_str().is_some_and(|message| !message.is_empty())
        || content["success"] == false
        || content["ok"] == false
        || content["status"] == "error"
}

fn only_array(value: &Value) -> Option<&Vec<Value>> {
    let Value::Object(fields) = value else { return value.as_array() };
    let mut arrays = fields.values().filter_map(Value::as_array);
    arrays.next().filter(|_| arrays.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lists_are_read_as_lists() {
        let length = |text: &str| {
            Some(Response { structured: Value::Null, text: text.into() }.list()?.len())
        };
        for text in ["[1, 2]", r#"{"rows": [{}, {}], "total": 2}"#, "{}\n{}"] {
            assert_eq!(length(text), Some(2), "{text}");
        }
        assert_eq!([length(""), length("No payments"), length("7")], [Some(0), None, None]);
    }
}
