//! The dialect of `OpenAI`'s chat completions, and of the plain completions before them.

use serde_json::{Value, json};

use super::output::{Output, pieces, stream};
use super::prompt::{AnswerFormat, Entry, Prompt, ToolCall, ToolChoice, items, text_of};
use super::tools::Tool;
use crate::message::Response;
use crate::words;

const CHOICES_MAX: u64 = 128;

const END_OF_STREAM: &str = "[DONE]";

/// Whether the request has the `functions` that preceded tools. Their calls have no id.
fn has_functions(body: &Value) -> bool {
    body["functions"].is_array()
}

pub(super) fn read(body: &Value) -> Prompt {
    let choice = &body[if has_functions(body) { "function_call" } else { "tool_choice" }];
    let mut prompt = Prompt {
        entries: items(&body["messages"]).flat_map(entries).collect(),

        choice: ToolChoice::read(choice),
        is_serial: body["parallel_tool_calls"] == false || has_functions(body),
        format: AnswerFormat::read(&body["response_format"]),
        ..Prompt::default()
    };
    for tool in items(&body["tools"]) {
        prompt.offer(tool, Tool::read(&tool["function"], "parameters"));
    }
    for function in items(&body["functions"]) {
        prompt.offer(function, Tool::read(function, "parameters"));
    }
    prompt.restrict_tools(choice);
    prompt
}

fn entries(message: &Value) -> Vec<Entry> {
    match message["role"].as_str().unwrap_or_default() {
        "user" => vec![Entry::User(text_of(&message["content"]))],
        "tool" => vec![Entry::result(&message["tool_call_id"], &message["content"])],
        "function" => vec![Entry::result(&message["name"], &message["content"])],
        "assistant" => {
            let function = Some(&message["function_call"]).filter(|call| call.is_object());
            let calls = items(&message["tool_calls"])
                .map(|call| ToolCall::read(&call["id"], &call["function"]))
                .chain(function.map(|call| ToolCall::read(&call["name"], call)));
            let calls: Vec<_> = calls.map(Entry::Call).collect();
            if calls.is_empty() { vec![Entry::Answer] } else { calls }
        }
        _ => Vec::new(),
    }
}

fn envelope(body: &Value, output: &Output, kind: &str, unix_s: i64) -> Value {
    json!({
        "id": format!("chatcmpl-{}", output.id),
        "object": kind,
        "created": unix_s,
        "model": body["model"].as_str().unwrap_or("stand-in"),
    })
}

fn usage(body: &Value, output: &Output) -> Value {
    let [prompt, completion] = output.usage(body);
    let mut usage = json!({
        "prompt_tokens": prompt,
        "completion_tokens": completion,
        "total_tokens": prompt + completion,
    });
    usage["prompt_tokens_details"] =
        json!({ "audio_tokens": 0, "cached_tokens": 0, "cache_write_tokens": 0 });
    usage["completion_tokens_details"] = json!({
        "accepted_prediction_tokens": 0, "audio_tokens": 0, "reasoning_tokens": 0, "rejected_prediction_tokens": 0,
    });
    usage
}

fn function(call: &ToolCall) -> Value {
    json!({ "name": call.tool, "arguments": words::text(&call.arguments) })
}

fn finish_reason(body: &Value, output: &Output) -> &'static str {
    if output.calls.is_empty() {
        "stop"
    } else if has_functions(body) {
        "function_call"
    } else {
        "tool_calls"
    }
}

pub(super) fn write(body: &Value, output: &Output, unix_s: i64) -> Response {
    if body["stream"] == true {
        return stream(&chunks(body, output, unix_s));
    }
    let mut message = json!({ "role": "assistant", "content": output.text, "refusal": null });
    match output.calls.first() {
        Some(call) if has_functions(body) => message["function_call"] = function(call),
        Some(_) => {
            let call = |call: &ToolCall| json!({ "id": call.id, "type": "function", "function": function(call) });
            message["tool_calls"] = output.calls.iter().map(call).collect();
        }
        None => {}
    }
    let reason = finish_reason(body, output);
    let choices = (0..body["n"].as_u64().unwrap_or(1).clamp(1, CHOICES_MAX)).map(
        |index| json!({ "index": index, "message": message, "logprobs": null, "finish_reason": reason }),
    );
    let mut completion = envelope(body, output, "chat.completion", unix_s);
    completion["choices"] = choices.collect();
    completion["usage"] = usage(body, output);
    Response::of(200, &completion)
}

fn chunks(body: &Value, output: &Output, unix_s: i64) -> Vec<Value> {
    let content = output.text.as_ref().map(|_| "");
    let mut deltas = vec![json!({ "role": "assistant", "content": content })];
    let texts = pieces(output.text.as_deref().unwrap_or_default());
    deltas.extend(texts.iter().map(|text| json!({ "content": text })));
    for (index, call) in output.calls.iter().enumerate() {
        let function = json!({ "name": call.tool, "arguments": "" });
        let start =
            json!({ "index": index, "id": call.id, "type": "function", "function": function });
        let rest = pieces(&words::text(&call.arguments)).into_iter();
        let rest = rest.map(|text| json!({ "index": index, "function": { "arguments": text } }));
        deltas.extend([start].into_iter().chain(rest).map(|part| {
            if has_functions(body) {
                json!({ "function_call": part["function"] })
            } else {
                json!({ "tool_calls": [part] })
            }
        }));
    }
    let chunk = |choices: Value| {
        let mut chunk = envelope(body, output, "chat.completion.chunk", unix_s);
        chunk["choices"] = choices;
        chunk
    };
    let choice = |delta: &Value, reason: Option<&str>| {
        chunk(json!([{ "index": 0, "delta": delta, "logprobs": null, "finish_reason": reason }]))
    };
    let mut chunks: Vec<_> = deltas.iter().map(|delta| choice(delta, None)).collect();
    chunks.push(choice(&json!({}), Some(finish_reason(body, output))));
    if body["stream_options"]["include_usage"] == true {
        let mut last = chunk(json!([]));
        last["usage"] = usage(body, output);
        chunks.push(last);
    }
    chunks.push(END_OF_STREAM.into());
    chunks
}

pub(super) fn read_plain(body: &Value) -> Prompt {
    let entries = vec![Entry::User(text_of(&body["prompt"]))];
    Prompt { entries, choice: ToolChoice::Never, ..Prompt::default() }
}

pub(super) fn write_plain(body: &Value, output: &Output, unix_s: i64) -> Response {
    let mut completion = envelope(body, output, "text_completion", unix_s);
    completion["choices"] =
        json!([{ "index": 0, "text": output.text, "logprobs": null, "finish_reason": "stop" }]);
    completion["usage"] = usage(body, output);
    if body["stream"] == true {
        stream(&[completion, END_OF_STREAM.into()])
    } else {
        Response::of(200, &completion)
    }
}
