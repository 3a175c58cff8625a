//! Recognition of a connection's protocol from the bytes that its client sends.

use bytes::Bytes;

use super::request::Decoded;
use super::response::Reply;
use super::{http, json_rpc, postgres, resp};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Protocol {
    Http,
    Resp,
    Postgres,
    JsonRpc,
}

impl Protocol {
    /// Splits a server's stream into its complete responses. `is_head` tells whether the request with an
    /// index is an HTTP `HEAD`.
    pub(super) fn replies(self, stream: &Bytes, is_head: impl Fn(usize) -> bool) -> Vec<Reply> {
        match self {
            Self::Http => http::replies(stream, is_head),
            Self::Resp => resp::replies(stream),
            Self::Postgres => postgres::replies(stream),
            Self::JsonRpc => json_rpc::replies(stream),
        }
    }
}

/// The decoder of one connection.
#[derive(Default)]
pub(super) struct Decoder {
    pub(super) protocol: Option<Protocol>,
    postgres: postgres::Session,
}

impl Decoder {
    /// Decodes the client's stream. A later call may resume at the start of any decoded request.
    pub(super) fn decode(&mut self, stream: &Bytes) -> Decoded {
        let all = [Protocol::Http, Protocol::Resp, Protocol::Postgres, Protocol::JsonRpc];
        let known = self.protocol.map(|protocol| [protocol]);
        for protocol in known.as_ref().map_or(&all[..], |known| known) {
            let requests = match protocol {
                Protocol::Http => http::decode(stream),
                Protocol::Resp => resp::decode(stream, known.is_some()),
                Protocol::Postgres => postgres::decode(stream, &mut self.postgres),
                Protocol::JsonRpc => json_rpc::decode(stream),
            };
            if !requests.is_empty() {
                self.protocol = Some(*protocol);
                return requests;
            }
        }
        Decoded::new()
    }
}
