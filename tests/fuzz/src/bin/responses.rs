//! An MCP server's response, and an argument with links to it. They are separated by NUL.

#![no_main]
#![allow(dead_code, reason = "the modules are private to the agents")]

#[path = "../../../../mcp/agents/src/call.rs"]
mod call;
#[path = "../../../../mcp/agents/src/link.rs"]
mod link;
#[path = "../../../../mcp/agents/src/placeholder.rs"]
mod placeholder;
#[path = "../../../../mcp/agents/src/response.rs"]
mod response;
#[path = "../../../../mcp/agents/src/words.rs"]
mod words;

use placeholder::CallId;
use serde_json::{Value, json};

libfuzzer_sys::fuzz_target!(|text: &str| {
    let (text, argument) = text.split_once('\0').unwrap_or((text, ""));
    let response =
        response::Response::new(&json!({ "content": [{ "type": "text", "text": text }] }));
    let _ = (response.list(), response.select(argument), words::timeless_tokens(text));
    let (id, call) = (CallId::FIRST, call::Call::new("add", json!({ "id": argument })));
    let exchange =
        link::Exchange { id, call: call.clone().filled(id), content: response.content() };
    let _ = (response::describes_failure(&exchange.content), CallId::mentioned_in(text));
    link::resolve(&call, &Value::Null, |link| exchange.value_at(&link.path));
});
