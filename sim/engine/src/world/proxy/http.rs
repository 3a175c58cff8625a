//! The boundaries of HTTP/1 messages in a stream (RFC 9112, section 6), and a proxy's error response.

use bytes::{Buf as _, Bytes};
use httparse::{EMPTY_HEADER, Header, Status};

use crate::fault::ProxyFault;

const HEADERS_MAX: usize = 256;

/// A stream with a longer head, chunk size or trailer is treated as another protocol.
const HEAD_BYTES_MAX: usize = 1 << 18;

/// The methods that affect the length of a response.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) enum Method {
    Head,
    Connect,
    #[default]
    Other,
}

/// The kind of message that a stream carries next.
#[derive(Clone, Copy)]
pub(super) enum Message {
    Request,
    ResponseTo(Method),
}

/// The head of a message, or the bytes that turned out not to be one.
pub(super) struct Head {
    pub(super) method: Method,
    /// Whether it is a response such as `100 Continue`, which another one follows.
    pub(super) is_interim: bool,
}

/// Follows one direction of a connection.
#[derive(Default)]
pub(super) struct Reader {
    state: State,
    /// An incomplete head, chunk size or trailer.
    partial: Vec<u8>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum State {
    #[default]
    Head,
    Body(u64),
    BodyUntilClose,
    ChunkSize,
    /// The remaining bytes of a chunk, with its line ending.
    Chunk(u64),
    Trailers,
    /// The stream is not HTTP/1, or has switched protocols.
    Opaque,
}

impl Reader {
    pub(super) fn is_between_messages(&self) -> bool {
        self.state == State::Head && self.partial.is_empty()
    }

    /// Whether no message is in progress.
    pub(super) fn has_finished(&self) -> bool {
        self.is_between_messages() || self.state == State::Opaque
    }

    /// Consumes at least one byte of `data`, and none beyond the end of a head or a message.
    pub(super) fn read(&mut self, data: &mut Bytes, message: Message) -> Option<Head> {
        match self.state {
            State::BodyUntilClose | State::Opaque => data.clear(),
            State::Body(left) => self.state = skip(data, left).map_or(State::Head, State::Body),
            State::Chunk(left) => {
                self.state = skip(data, left).map_or(State::ChunkSize, State::Chunk);
            }
            State::Head | State::ChunkSize | State::Trailers => {
                return self.read_lines(data, message);
            }
        }
        None
    }

    fn read_lines(&mut self, data: &mut Bytes, message: Message) -> Option<Head> {
        let known = self.partial.len();
        self.partial.extend_from_slice(data);
        let parsed = match parse(self.state, &self.partial, message) {
            Some(Status::Complete(parsed)) => parsed,
            Some(Status::Partial) if self.partial.len() <= HEAD_BYTES_MAX => {
                data.clear();
                return None;
            }
            _ => Parsed::new(self.partial.len(), State::Opaque),
        };
        let Parsed { length, next, method, is_interim } = parsed;
        data.advance(length.saturating_sub(known));
        self.partial = Vec::new();
        let was_head = std::mem::replace(&mut self.state, next) == State::Head;
        was_head.then_some(Head { method, is_interim })
    }
}

/// Consumes up to `left` bytes, and returns how many are still missing.
fn skip(data: &mut Bytes, left: u64) -> Option<u64> {
    let length = data.len().min(usize::try_from(left).unwrap_or(usize::MAX));
    data.advance(length);
    Some(left - length as u64).filter(|left| *left > 0)
}

struct Parsed {
    length: usize,
    next: State,
    method: Method,
    is_interim: bool,
}

impl Parsed {
    fn new(length: usize, next: State) -> Self {
        Self { length, next, method: Method::Other, is_interim: false }
    }
}

/// Parses a head, chunk size or trailer. Returns `None` if it is malformed.
fn parse(state: State, bytes: &[u8], message: Message) -> Option<Status<Parsed>> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let parsed = match (state, message) {
        (State::ChunkSize, _) => match httparse::parse_chunk_size(bytes).ok()? {
            Status::Complete((length, 0)) => Some(Parsed::new(length, State::Trailers)),
            Status::Complete((length, size)) => {
                Some(Parsed::new(length, State::Chunk(size.checked_add(2)?)))
            }
            Status::Partial => None,
        },
        (State::Trailers, _) => match httparse::parse_headers(bytes, &mut headers).ok()? {
            Status::Complete((length, _)) => Some(Parsed::new(length, State::Head)),
            Status::Partial => None,
        },
        (_, Message::Request) => {
            let mut request = httparse::Request::new(&mut headers);
            let Status::Complete(length) = request.parse(bytes).ok()? else {
                return Some(Status::Partial);
            };
            let method = match request.method? {
                "HEAD" => Method::Head,
                "CONNECT" => Method::Connect,
                _ => Method::Other,
            };
            Some(Parsed { method, ..Parsed::new(length, body(request.headers, State::Head)?) })
        }
        (_, Message::ResponseTo(method)) => {
            let mut response = httparse::Response::new(&mut headers);
            let Status::Complete(length) = response.parse(bytes).ok()? else {
                return Some(Status::Partial);
            };
            let status = response.code?;
            let next = match (status, method) {
                (101, _) | (200..=299, Method::Connect) => State::Opaque,
                (100..=199 | 204 | 304, _) | (_, Method::Head) => State::Head,
                _ => body(response.headers, State::BodyUntilClose)?,
            };
            Some(Parsed { is_interim: status < 200 && status != 101, ..Parsed::new(length, next) })
        }
    };
    Some(parsed.map_or(Status::Partial, Status::Complete))
}

/// The state after a head with these headers. Returns `None` for an invalid length.
fn body(headers: &[Header<'_>], without_length: State) -> Option<State> {
    let value = |name: &str| {
        let header = headers.iter().rfind(|header| header.name.eq_ignore_ascii_case(name))?;
        Some(header.value.trim_ascii())
    };
    if let Some(codings) = value("transfer-encoding") {
        let is_chunked = codings.to_ascii_lowercase().ends_with(b"chunked");
        return Some(if is_chunked { State::ChunkSize } else { State::BodyUntilClose });
    }
    let Some(length) = value("content-length") else { return Some(without_length) };
    match str::from_utf8(length).ok()?.parse().ok()? {
        0 => Some(State::Head),
        length => Some(State::Body(length)),
    }
}

/// Whether a segment starts with a request line. One that is longer than the segment is recognised
/// by its method.
pub(super) fn starts_request(bytes: &[u8]) -> bool {
    const METHODS: [&str; 7] = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let is_usual = |method: &str| {
        METHODS.contains(&method) && bytes.get(method.len() + 1).is_some_and(|byte| *byte == b'/')
    };
    request.parse(bytes).is_ok()
        && (request.version.is_some() || request.method.is_some_and(is_usual))
}

/// A response that also closes its connection.
pub(super) fn error_response(status: u16, method: Method, has_retry_after: bool) -> Bytes {
    let reason = match status {
        429 => "Too Many Requests",
        500 => "Internal Server Error",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Gateway Timeout",
        _ => "Error",
    };
    let retry_after = if has_retry_after {
        format!("Retry-After: {}\r\n", ProxyFault::RETRY_AFTER.as_secs())
    } else {
        String::new()
    };
    let (length, body) = (reason.len(), if method == Method::Head { "" } else { reason });
    format!(
        "HTTP/1.1 {status} {reason}\r\nContent-Type: text/plain\r\nContent-Length: {length}\r\n\
         {retry_after}Connection: close\r\n\r\n{body}"
    )
    .into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The offsets at which messages end, if the stream arrives in pieces of `size` bytes.
    fn ends(stream: &str, message: Message, size: usize) -> Vec<usize> {
        let (mut reader, mut ends, mut offset) = (Reader::default(), Vec::new(), 0);
        for piece in stream.as_bytes().chunks(size) {
            offset += piece.len();
            let mut data = Bytes::copy_from_slice(piece);
            while !data.is_empty() {
                reader.read(&mut data, message);
                ends.extend(reader.is_between_messages().then_some(offset - data.len()));
            }
        }
        ends
    }

    #[test]
    fn boundaries_do_not_depend_on_segments() {
        let response = Message::ResponseTo(Method::Other);
        let cases = [
            ("GET / HTTP/1.0\r\n\r\n", Message::Request),
            ("PUT / HTTP/1.1\r\ncontent-length: 3\r\n\r\nabc", Message::Request),
            (
                "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2;x\r\nab\r\n0\r\nA: b\r\n\r\n",
                Message::Request,
            ),
            ("HTTP/1.1 100 Continue\r\n\r\n", response),
            ("HTTP/1.1 304 Not Modified\r\nContent-Length: 9\r\n\r\n", response),
            ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", Message::ResponseTo(Method::Head)),
        ];
        for (text, message) in cases {
            for size in 1..=2 * text.len() {
                let expected = [text.len(), 2 * text.len()];
                assert_eq!(ends(&text.repeat(2), message, size), expected, "{text}");
            }
        }
    }

    #[test]
    fn other_streams_have_no_boundaries() {
        let get = "GET / HTTP/1.1\r\n\r\n";
        for start in ["*1\r\n", "\x16\x03\x01", "PUT / HTTP/1.1\r\nContent-Length: -1\r\n\r\n"] {
            assert!(ends(&format!("{start}{get}"), Message::Request, 1).is_empty(), "{start}");
        }
        let upgrade = "HTTP/1.1 101 Switching Protocols\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n";
        assert!(ends(upgrade, Message::ResponseTo(Method::Other), 1).is_empty());
    }

    #[test]
    fn a_request_is_recognised_by_its_first_segment() {
        for text in ["PURGE * HTTP/1.1\r\nHo", "GET /a-long-pa"] {
            assert!(starts_request(text.as_bytes()), "{text}");
        }
        for text in ["", "PING", "GET key", "GET /key\r\n", "PRI * HTTP/2.0\r\n", "{\"id\":1}\n"] {
            assert!(!starts_request(text.as_bytes()), "{text}");
        }
    }
}
