//! The dialect of Anthropic's messages.

use serde_json::{Value, json};

use super::output::{Output, pieces, stream};
use super::prompt::{AnswerFormat, Entry, Prompt, ToolCall, ToolChoice, items, string, text_of};
use super::tools::{Tool, ToolForm};
use crate::message::Response;
use crate::words;

pub(super) fn read(body: &Value) -> Prompt {
    let format = body["output_config"].get("format").unwrap_or(&body["output_format"]);
    let mut prompt = Prompt {
        entries: items(&body["messages"]).flat_map(entries).collect(),

        choice: ToolChoice::read(&body["tool_choice"]),
        is_serial: body["tool_choice"]["disable_parallel_tool_use"] == true,
        format: AnswerFormat::read(format),
        ..Prompt::default()
    };
    for definition in items(&body["tools"]) {
        let tool = if definition["input_schema"].is_object() {
            Tool::read(definition, "input_schema")
        } else {
            Tool::memory(definition)
        };
        prompt.offer(definition, tool);
    }
    prompt
}

fn entries(message: &Value) -> Vec<Entry> {
    let entry = |block: &Value| match block["type"].as_str()? {
        "tool_use" => Some(Entry::Call(ToolCall {
            id: string(&block["id"]),
            tool: string(&block["name"]),
            arguments: block["input"].clone(),
            form: ToolForm::default(),
        })),
        "tool_result" if block["is_error"] == true => {
            Some(Entry::Result { id: string(&block["tool_use_id"]), has_failed: true })
        }
        "tool_result" => Some(Entry::result(&block["tool_use_id"], &block["content"])),
        _ => None,
    };
    let entries: Vec<_> = items(&message["content"]).filter_map(entry).collect();
    match message["role"].as_str() {
        Some("user") if entries.is_empty() => vec![Entry::User(text_of(&message["content"]))],
        Some("assistant") if entries.is_empty() => vec![Entry::Answer],
        _ => entries,
    }
}

pub(super) fn write(body: &Value, output: &Output) -> Response {
    let text = output.text.iter().map(|text| json!({ "type": "text", "text": text }));
    let calls = output.calls.iter().map(
        |call| json!({ "type": "tool_use", "id": call.id, "name": call.tool, "input": call.arguments }),
    );
    let [input_tokens, output_tokens] = output.usage(body);
    let mut message = json!({
        "id": output.message_id(),
        "type": "message",
        "role": "assistant",
        "model": body["model"].as_str().unwrap_or("stand-in"),
        "content": text.chain(calls).collect::<Value>(),
        "stop_reason": if output.calls.is_empty() { "end_turn" } else { "tool_use" },
        "stop_sequence": null,
        "usage": { "input_tokens": input_tokens, "output_tokens": output_tokens },
    });
    message["usage"]["cache_creation_input_tokens"] = 0.into();
    message["usage"]["cache_read_input_tokens"] = 0.into();
    if body["stream"] == true { stream(&events(&message)) } else { Response::of(200, &message) }
}

fn events(message: &Value) -> Vec<Value> {
    let mut start = message.clone();
    start["content"] = json!([]);
    start["stop_reason"] = Value::Null;
    start["usage"]["output_tokens"] = 1.into();
    let mut events = vec![json!({ "type": "message_start", "message": start })];
    for (index, block) in items(&message["content"]).enumerate() {
        let is_text = block["type"] == "text";
        let mut empty = block.clone();
        let field = if is_text { "text" } else { "input" };
        empty[field] = if is_text { json!("") } else { json!({}) };
        events
            .push(json!({ "type": "content_block_start", "index": index, "content_block": empty }));
        for piece in pieces(&words::text(&block[field])) {
            let delta = if is_text {
                json!({ "type": "text_delta", "text": piece })
            } else {
                json!({ "type": "input_json_delta", "partial_json": piece })
            };
            events.push(json!({ "type": "content_block_delta", "index": index, "delta": delta }));
        }
        events.push(json!({ "type": "content_block_stop", "index": index }));
    }
    let delta = json!({ "stop_reason": message["stop_reason"], "stop_sequence": null });
    events.push(json!({ "type": "message_delta", "delta": delta, "usage": message["usage"] }));
    events.push(json!({ "type": "message_stop" }));
    events
}
