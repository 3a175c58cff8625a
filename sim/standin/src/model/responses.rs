//! The dialect of `OpenAI`'s responses, whose server remembers conversations.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::output::{Output, pieces, stream};
use super::prompt::{AnswerFormat, Entry, Prompt, ToolCall, ToolChoice, items, string, text_of};
use super::tools::{CUSTOM_INPUT, Tool};
use crate::message::Response;
use crate::words;

#[derive(Default)]
pub(super) struct Stored {
    /// By the id of a response or a conversation.
    entries: BTreeMap<String, Vec<Entry>>,
    bodies: BTreeMap<String, Value>,
}

fn conversation(body: &Value) -> Option<&str> {
    body["conversation"].as_str().or(body["conversation"]["id"].as_str())
}

/// An unknown id has no history, because it may come from prepared data.
pub(super) fn read(body: &Value, stored: &Stored, issued: &BTreeMap<String, Entry>) -> Prompt {
    let previous = body["previous_response_id"].as_str().or(conversation(body));
    let mut entries = previous.and_then(|id| stored.entries.get(id)).cloned().unwrap_or_default();
    entries.extend(body["input"].as_str().map(|text| Entry::User(text.into())));
    entries.extend(items(&body["input"]).filter_map(|item| entry(item, issued)));
    let mut prompt = Prompt {
        entries,

        choice: ToolChoice::read(&body["tool_choice"]),
        is_serial: body["parallel_tool_calls"] == false,
        format: AnswerFormat::read(&body["text"]["format"]),
        ..Prompt::default()
    };
    let read_tool = |definition: &Value| {
        if definition["type"] == "function" {
            Tool::read(definition, "parameters")
        } else {
            Tool::custom(definition)
        }
    };
    for definition in items(&body["tools"]) {
        if definition["type"] != "namespace" {
            prompt.offer(definition, read_tool(definition));
            continue;
        }
        for member in items(&definition["tools"]) {
            let mut tool = read_tool(member);
            if let Some(tool) = &mut tool {
                tool.form.namespace = Some(string(&definition["name"]));
            }
            prompt.offer(member, tool);
        }
    }
    prompt.restrict_tools(&body["tool_choice"]);
    prompt
}

fn entry(item: &Value, issued: &BTreeMap<String, Entry>) -> Option<Entry> {
    match (item["type"].as_str(), item["role"].as_str()) {
        (Some("function_call" | "custom_tool_call"), _) => {
            Some(Entry::Call(ToolCall::read(&item["call_id"], item)))
        }
        (Some("function_call_output" | "custom_tool_call_output"), _) => {
            Some(Entry::result(&item["call_id"], &item["output"]))
        }
        (_, Some("user")) => Some(Entry::User(text_of(&item["content"]))),
        (_, Some("assistant")) => Some(Entry::Answer),
        (Some("item_reference") | None, None) => issued.get(item["id"].as_str()?).cloned(),
        _ => None,
    }
}

impl Stored {
    pub(super) fn get(&self, id: &str) -> Option<Response> {
        self.bodies.get(id).map(|body| Response::of(200, body))
    }

    /// Remembers the output after the `entries` of its prompt.
    pub(super) fn write(
        &mut self,
        body: &Value,
        mut entries: Vec<Entry>,
        output: &Output,
        unix_s: i64,
    ) -> Response {
        let object = object(body, output, unix_s);
        let response = if body["stream"] == true {
            stream(&events(&object))
        } else {
            Response::of(200, &object)
        };
        entries.extend(output.calls.is_empty().then_some(Entry::Answer));
        entries.extend(output.calls.iter().cloned().map(Entry::Call));
        if let Some(id) = conversation(body) {
            self.entries.insert(id.into(), entries.clone());
        }
        let id = string(&object["id"]);
        self.entries.insert(id.clone(), entries);
        self.bodies.insert(id, object);
        response
    }
}

fn call_item(call: &ToolCall) -> Value {
    let mut item = json!({ "id": call.item_id(), "status": "completed", "call_id": call.id, "name": call.tool });
    if call.form.is_custom {
        item["type"] = "custom_tool_call".into();
        item[CUSTOM_INPUT] = words::text(&call.arguments[CUSTOM_INPUT]).into();
    } else {
        item["type"] = "function_call".into();
        item["arguments"] = words::text(&call.arguments).into();
    }
    if let Some(namespace) = &call.form.namespace {
        item["namespace"] = namespace.clone().into();
    }
    item
}

fn object(body: &Value, output: &Output, unix_s: i64) -> Value {
    let message = output.text.iter().map(|text| {
        json!({
            "type": "message", "id": output.message_id(), "status": "completed", "role": "assistant",
            "content": [{ "type": "output_text", "text": text, "annotations": [], "logprobs": [] }],
        })
    });
    let calls = output.calls.iter().map(call_item);
    let [input_tokens, output_tokens] = output.usage(body);
    let mut object = json!({
        "id": format!("resp_{}", output.id),
        "object": "response",
        "created_at": unix_s,
        "status": "completed",
        "error": null,
        "incomplete_details": null,
        "output": message.chain(calls).collect::<Value>(),
        "usage": {
            "input_tokens": input_tokens,
            "input_tokens_details": { "cached_tokens": 0, "cache_write_tokens": 0 },
            "output_tokens": output_tokens,
            "output_tokens_details": { "reasoning_tokens": 0 },
            "total_tokens": input_tokens + output_tokens,
        },
    });
    let echoed = json!({
        "model": "stand-in", "instructions": null, "metadata": {}, "parallel_tool_calls": true,
        "previous_response_id": null, "temperature": 1, "text": { "format": { "type": "text" } },
        "tool_choice": "auto", "tools": [], "top_p": 1,
    });
    for (name, default) in echoed.as_object().into_iter().flatten() {
        object[name] = body.get(name).filter(|own| !own.is_null()).unwrap_or(default).clone();
    }
    object
}

fn events(object: &Value) -> Vec<Value> {
    let mut started = object.clone();
    started["status"] = "in_progress".into();
    started["output"] = json!([]);
    started["usage"] = Value::Null;
    let mut events = vec![
        json!({ "type": "response.created", "response": started }),
        json!({ "type": "response.in_progress", "response": started }),
    ];
    for (index, item) in items(&object["output"]).enumerate() {
        let mut empty = item.clone();
        empty["status"] = "in_progress".into();
        let mut parts = if item["type"] == "message" {
            empty["content"] = json!([]);
            text_events(&item["content"][0])
        } else {
            let field = if item["type"] == "custom_tool_call" { CUSTOM_INPUT } else { "arguments" };
            empty[field] = "".into();
            call_events(item, field)
        };
        for part in &mut parts {
            part["item_id"] = item["id"].clone();
        }
        parts.insert(0, json!({ "type": "response.output_item.added", "item": empty }));
        parts.push(json!({ "type": "response.output_item.done", "item": item }));
        for mut part in parts {
            part["output_index"] = index.into();
            events.push(part);
        }
    }
    events.push(json!({ "type": "response.completed", "response": object }));
    for (number, event) in events.iter_mut().enumerate() {
        event["sequence_number"] = number.into();
    }
    events
}

fn text_events(part: &Value) -> Vec<Value> {
    let mut empty = part.clone();
    empty["text"] = "".into();
    let mut events = vec![json!({ "type": "response.content_part.added", "part": empty })];
    for piece in pieces(&string(&part["text"])) {
        events
            .push(json!({ "type": "response.output_text.delta", "delta": piece, "logprobs": [] }));
    }
    events
        .push(json!({ "type": "response.output_text.done", "text": part["text"], "logprobs": [] }));
    events.push(json!({ "type": "response.content_part.done", "part": part }));
    for event in &mut events {
        event["content_index"] = 0.into();
    }
    events
}

fn call_events(item: &Value, field: &str) -> Vec<Value> {
    let kind = format!("response.{}_{field}", string(&item["type"]));
    let deltas = pieces(&string(&item[field])).into_iter();
    let deltas = deltas.map(|piece| json!({ "type": format!("{kind}.delta"), "delta": piece }));
    let done = json!({ "type": format!("{kind}.done"), "name": item["name"], field: item[field] });
    deltas.chain([done]).collect()
}
