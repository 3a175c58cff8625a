//! JSON-RPC messages on any transport, labelled by method and, for MCP, by tool.

use serde_json::Value;

use crate::request::Request;
use crate::response::{Response, ResponseClass};

const SETUP: [&str; 4] =
    ["initialize", "notifications/initialized", "server/discover", "tools/list"];

pub(crate) fn parse(json: &[u8]) -> Option<Value> {
    serde_json::from_slice(json).ok().filter(|message: &Value| message.get("jsonrpc").is_some())
}

pub(crate) fn request(message: &Value) -> Request {
    match (message["method"].as_str(), message["params"]["name"].as_str()) {
        (Some(method @ "tools/call"), Some(tool)) => {
            Request::new(format!("{method} {tool}"), false)
        }
        (Some(method), _) => Request::new(method, SETUP.contains(&method)),
        (None, _) => Request::new("JSON-RPC response", false),
    }
}

pub(crate) fn response(message: &Value) -> Option<Response> {
    let content = message.get("result").or(message.get("error"))?;
    let (kind, class) = match message["error"]["code"].as_i64() {
        Some(code) => (format!("error {code}"), ResponseClass::Error(code.to_string())),
        None if content["isError"] == true => {
            ("a tool error".into(), ResponseClass::Error("isError".into()))
        }
        None => ("a result".into(), ResponseClass::Success),
    };
    Some(Response::new(kind, class, content.to_string().as_bytes()))
}

/// The last response among the lines of a body, or among its server-sent events.
pub(crate) fn last_response(body: &[u8]) -> Option<Response> {
    let mut lines = body.rsplit(|byte| *byte == b'\n');
    lines.find_map(|line| response(&parse(line.strip_prefix(b"data:").unwrap_or(line))?))
}
