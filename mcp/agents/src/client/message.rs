//! Recognition of JSON-RPC messages in a server's output.

use serde_json::Value;

/// The id of the rule that a stdio server writes only MCP messages to standard output.
pub(crate) const PROTOCOL_OUTPUT: &str = "protocol-output";

pub(super) const MESSAGE_BYTES_MAX: usize = 16 << 20;

pub(super) const METHOD_NOT_FOUND: i64 = -32601;

pub(super) fn parse(bytes: &[u8]) -> Option<Value> {
    let message: Value = serde_json::from_slice(bytes).ok()?;
    let has_body = ["method", "result", "error"].iter().any(|key| message.get(key).is_some());
    (message["jsonrpc"] == "2.0" && has_body).then_some(message)
}
