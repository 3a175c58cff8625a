//! The responses for requests without a route. Each has the fields that several common APIs use.

use holdover_wire::field_name::is_credential;
use serde_json::{Value, json};

use crate::body::Input;
use crate::operation::{self, Action, Operation, Style};
use crate::{words, write};

const COMPLETION: &str = "This is a response from a stand-in.";

/// The body for an `object`, or else for a list of `items`.
pub(crate) fn body(
    input: &Input<'_>,
    operation: &Operation,
    object: Option<&Value>,
    items: &[Value],
) -> Value {
    let mut body = match (operation.action, object) {
        (Action::Token, _) => return token(),
        (Action::Completion, _) => return completion(input),
        (Action::Delete, Some(object)) => json!({ "id": object["id"], "deleted": true }),
        (_, Some(object)) => object.clone(),
        (_, None) => list(operation, items),
    };
    if let Some((items, object)) = operation::batch_items(input).zip(object) {
        body["results"] = batch_results(items, &words::text(&object["id"]));
    }
    match operation.style {
        Style::Rest | Style::Named => body,
        Style::Procedure => {
            body["ok"] = true.into();
            body
        }
        Style::GraphQl => {
            body["success"] = true.into();
            json!({ "data": { &operation.name: body } })
        }
        Style::JsonRpc => json!({ "jsonrpc": "2.0", "id": input.body["id"], "result": body }),
    }
}

/// Each item of a batch, with an id that ends in that of the batch unless it has its own.
fn batch_results(items: &[Value], batch_id: &str) -> Value {
    let result = |(number, item): (u32, &Value)| {
        let mut fields = item.as_object().cloned().unwrap_or_default();
        fields.entry("id").or_insert_with(|| format!("{number}{batch_id}").into());
        fields
    };
    (1..).zip(items).map(result).collect()
}

fn list(operation: &Operation, items: &[Value]) -> Value {
    let own_name = match (operation.style, operation.name.rsplit_once('.')) {
        (Style::GraphQl, _) => return json!({ "nodes": items }),
        (_, Some((_, "history" | "replies"))) => "messages".into(),
        _ if words::is_plural(&operation.name) => operation.name.to_lowercase(),
        _ => "data".into(),
    };
    let is_search = operation.name == "search";
    json!({
        "object": if is_search { "search_result" } else { "list" },
        "data": items, "items": items, "results": items, own_name: items, "has_more": false,
    })
}

fn token() -> Value {
    let token = "stand-in-token";
    json!({
        "access_token": token, "refresh_token": token, "token": token,
        "token_type": "Bearer", "expires_in": 3_600,
    })
}

fn completion(input: &Input<'_>) -> Value {
    let text = |kind| json!([{ "type": kind, "text": COMPLETION }]);
    let mut body = match input.segment_from_end(0) {
        "embeddings" => {
            let inputs = 0..input.body["input"].as_array().map_or(1, Vec::len);
            let data = inputs.map(|index| json!({ "index": index, "embedding": [0.6, 0.8] }));
            json!({ "object": "list", "data": data.collect::<Value>() })
        }
        "messages" => json!({
            "type": "message", "role": "assistant", "content": text("text"), "stop_reason": "end_turn",
        }),
        "responses" => json!({
            "object": "response", "status": "completed",
            "output": [{ "type": "message", "role": "assistant", "content": text("output_text") }],
        }),
        _ => json!({ "object": "chat.completion", "choices": [{
            "index": 0, "finish_reason": "stop", "text": COMPLETION,
            "message": { "role": "assistant", "content": COMPLETION },
        }] }),
    };
    body["id"] = "stand-in".into();
    body["model"] = input.body["model"].clone();
    body["usage"] = json!({
        "input_tokens": 1, "output_tokens": 1, "prompt_tokens": 1, "completion_tokens": 1,
        "total_tokens": 2,
    });
    body
}

/// A body for reports. It may repeat a credential of the request.
pub(crate) fn without_credentials(name: &str, body: &Value) -> Value {
    match body {
        Value::String(text) => write::shown(name, text).into(),
        Value::Number(number) if is_credential(name, &number.to_string()) => "...".into(),
        Value::Array(items) => items.iter().map(|item| without_credentials(name, item)).collect(),
        Value::Object(fields) => {
            let field = |(key, one)| (key, without_credentials(&format!("{name}.{key}"), one));
            fields.iter().map(field).collect()
        }
        other => other.clone(),
    }
}
