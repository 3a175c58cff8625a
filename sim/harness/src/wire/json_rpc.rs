//! JSON-RPC messages, labelled by method and, for MCP, by tool.

use bytes::Bytes;
use serde_json::Value;

use super::request::{Decoded, Request};
use super::response::{Reply, ResponseClass};

const SETUP: [&str; 4] =
    ["initialize", "notifications/initialized", "server/discover", "tools/list"];

/// Decodes one message per line, as in MCP's stdio transport.
pub(super) fn decode(stream: &Bytes) -> Decoded {
    let mut end = 0;
    let line = |line: &[u8]| {
        end += line.len();
        Some((end - line.len()..end, request(line)?))
    };
    stream.split_inclusive(|byte| *byte == b'\n').map_while(line).collect()
}

pub(super) fn request(json: &[u8]) -> Option<Request> {
    let message: Value = serde_json::from_slice(json).ok()?;
    message.get("jsonrpc")?;
    Some(match (message["method"].as_str(), message["params"]["name"].as_str()) {
        (Some(method @ "tools/call"), Some(tool)) => {
            Request::new(format!("{method} {tool}"), false)
        }
        (Some(method), _) => Request::new(method, SETUP.contains(&method)),
        (None, _) => Request::new("JSON-RPC response", false),
    })
}

/// The id of a request that expects a response.
pub(super) fn id(json: &[u8]) -> Option<String> {
    let message: Value = serde_json::from_slice(json).ok()?;
    message.get("method").and(message.get("id")).map(Value::to_string)
}

/// The responses among the lines of a stream, or among its server-sent events.
pub(super) fn replies(stream: &[u8]) -> Vec<Reply> {
    let mut end = 0;
    let line = |line: &[u8]| {
        end += line.len();
        let json = line.strip_prefix(b"data:").unwrap_or(line);
        let message: Value = serde_json::from_slice(json).ok()?;
        message.get("jsonrpc")?;
        let content = message.get("result").or(message.get("error"))?;
        let (kind, class) = match message["error"]["code"].as_i64() {
            Some(code) => (format!("error {code}"), ResponseClass::Error(code.to_string())),
            None if content["isError"] == true => {
                ("a tool error".into(), ResponseClass::Error("isError".into()))
            }
            None => ("a result".into(), ResponseClass::Success),
        };
        let reply = Reply::new(end - line.len()..end, kind, class, content.to_string().as_bytes());
        Some(Reply { id: Some(message["id"].to_string()), ..reply })
    };
    stream.split_inclusive(|byte| *byte == b'\n').filter_map(line).collect()
}
