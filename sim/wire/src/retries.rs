//! Telling the retries of an HTTP request from the client's other requests.
//!
//! A retry may have a new nonce or signature, so the first two attempts show which values identify the
//! request. A proxy must answer before it has seen a body, so it notices a change one attempt late.

use std::collections::BTreeSet;

use crate::buffer::Buffer;
use crate::codec::StreamId;
use crate::http::RequestPart;
use crate::protocols::{http1, http2};

/// Follows the client's direction of an HTTP/1 or HTTP/2 connection.
#[derive(Default)]
pub struct RequestReader {
    http1: http1::Reader,
    http1_count: StreamId,
    http2: http2::Requests,
}

impl RequestReader {
    /// Reads the next bytes. The reader of the wrong version gives up at the start of the connection.
    pub fn read(&mut self, mut bytes: &[u8]) -> Vec<RequestPart> {
        let mut parts = self.http2.read(bytes);
        while !bytes.is_empty() {
            match self.http1.read(&mut bytes, http1::Message::Request) {
                http1::Piece::Head(head) => {
                    self.http1_count += 1;
                    let headers = head.headers.iter().map(|(name, value)| (&**name, &**value));
                    parts.push(RequestPart::head(
                        self.http1_count,
                        &head.method,
                        &head.target,
                        headers,
                    ));
                }
                http1::Piece::Body(body) => parts.push(RequestPart::body(self.http1_count, body)),
                http1::Piece::NotHttp | http1::Piece::Other => {}
            }
        }
        parts
    }
}

/// The relation of a new request to the attempts so far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Attempt {
    /// It is the first attempt or a retry.
    Same,
    /// It has another method or path.
    Unrelated,
    /// The client has given up, and has already sent other values to the same path.
    MovedOn,
}

/// The attempts of one request.
#[derive(Default)]
pub struct Retries {
    route: Option<String>,
    count: usize,
    /// The values that the first two attempts share.
    identity: BTreeSet<Vec<u8>>,
    /// The latest attempt, once its head is complete.
    stream: Option<StreamId>,
    values: Buffer,
}

impl Retries {
    /// Judges the request that starts in `parts`. One whose head is incomplete may be a retry.
    pub fn start(&mut self, parts: &[RequestPart]) -> Attempt {
        let route = parts.iter().find_map(|part| part.route.as_ref());
        if route.zip(self.route.as_ref()).is_some_and(|(new, known)| new != known) {
            return Attempt::Unrelated;
        }
        let (_, text) = self.values.finish();
        // A field of JSON or of a form stays with its name.
        let values: BTreeSet<_> =
            text.split(|byte| b",&{}\n".contains(byte)).map(<[u8]>::to_vec).collect();
        match self.count {
            0 | 1 => self.identity = values,
            2 => self.identity.retain(|value| values.contains(value)),
            _ if self.identity.is_subset(&values) => {}
            _ => return Attempt::MovedOn,
        }
        (self.count, self.stream) = (self.count + 1, None);
        Attempt::Same
    }

    /// Reads parts from the connection of the latest attempt, from those that started it on.
    pub fn record(&mut self, parts: &[RequestPart]) {
        for part in parts {
            if let (None, Some(route)) = (self.stream, &part.route) {
                self.stream = Some(part.stream);
                self.route.get_or_insert_with(|| route.clone());
            }
            if self.stream == Some(part.stream) {
                self.values.push(&part.values);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of requests before the one that ends the outage. Each has a new nonce and signature.
    fn failed(keys: &[u8], place: &str) -> Option<usize> {
        let (mut retries, mut reader) = (Retries::default(), RequestReader::default());
        keys.iter().enumerate().position(|(nonce, key)| {
            let [query, header, field] =
                ["query", "header", "body"].map(|one| if one == place { *key } else { 0 });
            let body = format!(r#"{{"nonce": {nonce}, "token": {field}, "other": 1}}"#);
            let head = format!(
                "POST /pay?ref={query} HTTP/1.1\r\nIdempotency-Key: {header}\r\nSignature: {}\r\n\
                 X-Request-Id: {nonce}\r\nContent-Length: {}\r\n\r\n",
                nonce / 2,
                body.len()
            );
            let parts = reader.read(head.as_bytes());
            let attempt = retries.start(&parts);
            retries.record(&parts);
            retries.record(&reader.read(body.as_bytes()));
            let lookup = reader.read(b"GET /pay HTTP/1.1\r\n\r\n");
            assert_eq!(retries.start(&lookup), Attempt::Unrelated);
            attempt == Attempt::MovedOn
        })
    }

    #[test]
    fn a_new_key_ends_the_retries_but_a_new_nonce_does_not() {
        for place in ["query", "header", "body"] {
            assert_eq!(failed(&[1; 6], place), None);
            assert_eq!(failed(&[1, 1, 1, 2, 2, 2], place), Some(4), "{place}");
        }
    }
}
