//! Both directions of an HTTP/1 connection. The codec and the proxy share it, so they agree.

use std::collections::VecDeque;

use bytes::Bytes;

use super::reader::{Message, Method, Piece, Reader, starts_request};
use crate::fault::RETRY_AFTER;

/// Finds the messages of a connection. The length of a response depends on its request.
#[derive(Default)]
pub struct Framer {
    /// The client's direction.
    pub requests: Reader,
    /// The server's direction.
    pub responses: Reader,
    /// The requests that await the head of their final response.
    pending: VecDeque<Method>,
}

impl Framer {
    /// Reads from the client's stream, as [`Reader::read`] does.
    pub fn read_request<'a>(&mut self, data: &mut &'a [u8]) -> Piece<'a> {
        let piece = self.requests.read(data, Message::Request);
        self.pending.extend(match &piece {
            Piece::Head(head) if head.method == "HEAD" => Some(Method::Head),
            Piece::Head(head) if head.method == "CONNECT" => Some(Method::Connect),
            Piece::Head(_) | Piece::NotHttp => Some(Method::Other),
            Piece::Body(_) | Piece::Other => None,
        });
        piece
    }

    /// Reads from the server's stream, as [`Reader::read`] does.
    pub fn read_response<'a>(&mut self, data: &mut &'a [u8]) -> Piece<'a> {
        let piece = self.read_discarded_response(data);
        if piece.is_final_head() {
            self.pending.pop_front();
        }
        piece
    }

    /// Like [`read_response`](Self::read_response), but the request still awaits a response.
    pub fn read_discarded_response<'a>(&mut self, data: &mut &'a [u8]) -> Piece<'a> {
        self.responses
            .read(data, Message::ResponseTo(self.pending.front().copied().unwrap_or_default()))
    }

    /// Whether a request awaits the head of its response.
    pub fn has_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Whether these next bytes of the client start a request to which the next response will belong.
    pub fn starts_only_request(&self, bytes: &[u8]) -> bool {
        self.pending.is_empty()
            && self.requests.is_between_messages()
            && self.responses.is_between_messages()
            && starts_request(bytes)
    }

    /// A proxy's response to the pending request, which also closes the connection.
    pub fn error_response(&self, status: u16, has_retry_after: bool) -> Bytes {
        let reason = match status {
            429 => "Too Many Requests",
            500 => "Internal Server Error",
            502 => "Bad Gateway",
            503 => "Service Unavailable",
            504 => "Gateway Timeout",
            _ => "Error",
        };
        let retry_after = if has_retry_after {
            format!("Retry-After: {}\r\n", RETRY_AFTER.as_secs())
        } else {
            String::new()
        };
        let length = reason.len();
        let body = if self.pending.front() == Some(&Method::Head) { "" } else { reason };
        format!(
            "HTTP/1.1 {status} {reason}\r\nContent-Type: text/plain\r\nContent-Length: {length}\r\n\
             {retry_after}Connection: close\r\n\r\n{body}"
        )
        .into()
    }
}
