//! JSON-RPC with one message per line, as in MCP's stdio transport.

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::Protocol;
use crate::buffer::{Buffer, take};
use crate::codec::{Codec, Detection, Frame, FrameKind, Side, StreamId};
use crate::json_rpc::{parse, request, response};
use crate::request::Request;

pub(super) const PROTOCOL: Protocol = Protocol {
    name: "JSON-RPC",
    is_store: false,
    has_statements: false,
    access: None,
    cells: None,
    is_multiplexed: false,
    faults: &[],
    detect: |client, _| match (client.trim_ascii_start(), Scanner::default().end(client)) {
        (_, Some(length)) => parse(&client[..length]).is_some().into(),
        ([] | [b'{', ..], None) => Detection::NeedMore,
        _ => Detection::No,
    },
    codec: || Box::<JsonRpc>::default(),
    interceptor: None,
};

#[derive(Default)]
struct JsonRpc {
    /// The current message of each side, and the stream of its previous one.
    sides: [(Scanner, Buffer, StreamId); 2],
}

/// Finds the end of an object or a line. A client may send the line feed in a later packet.
#[derive(Default)]
struct Scanner {
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
}

impl Scanner {
    fn end(&mut self, bytes: &[u8]) -> Option<usize> {
        let at = bytes.iter().position(|byte| self.ends_with(*byte))?;
        *self = Self::default();
        Some(at + 1)
    }

    fn ends_with(&mut self, byte: u8) -> bool {
        match byte {
            b'\n' => return true,
            _ if self.is_escaped => self.is_escaped = false,
            b'"' => self.is_in_string = !self.is_in_string,
            _ if self.is_in_string => self.is_escaped = byte == b'\\',
            b'{' => self.depth += 1,
            b'}' if self.depth <= 1 => return true,
            b'}' => self.depth -= 1,
            _ => {}
        }
        false
    }
}

impl Codec for JsonRpc {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        let (scanner, buffer, stream) = &mut self.sides[from];
        while let Some(length) = scanner.end(input) {
            buffer.push(take(&mut input, length));
            let (bytes, text) = buffer.finish();
            let message = parse(&text);
            let is_blank = text.trim_ascii().is_empty();
            // The ids of the server's own requests are unrelated to the client's.
            let id = message
                .as_ref()
                .filter(|message| message.get("method").is_some() == (from == Side::Client))
                .and_then(|message| message.get("id"));
            if !is_blank {
                // No request is on stream 1, so a server's notification is left unpaired.
                *stream = id.map_or((from == Side::Server).into(), stream_of);
            }
            let kind = match (from, &message) {
                (Side::Client, Some(message)) => FrameKind::request(request(message), id.is_some()),
                (Side::Client, None) if is_blank => FrameKind::More,
                (Side::Client, None) if text.len() < bytes.len() => {
                    FrameKind::request(Request::new("large JSON-RPC message", false), false)
                }
                (Side::Client, None) => return out.push(Frame::undecoded(bytes.start)),
                (Side::Server, message) => {
                    message.as_ref().and_then(response).map_or(FrameKind::More, FrameKind::Response)
                }
            };
            out.push(Frame { stream: *stream, bytes, kind });
        }
        buffer.push(input);
    }
}

fn stream_of(id: &Value) -> StreamId {
    let hash = Sha256::digest(id.to_string());
    StreamId::from_le_bytes(std::array::from_fn(|index| hash[index]))
}
