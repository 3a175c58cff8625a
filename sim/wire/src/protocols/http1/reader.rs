//! The boundaries of HTTP/1 messages in a stream (RFC 9112, section 6).

use httparse::{EMPTY_HEADER, Header, Status};

use crate::buffer::{take, take_line};

/// A stream with a longer head, chunk size or trailer is treated as another protocol.
const HEAD_BYTES_MAX: usize = 1 << 18;

const CHUNK_ENDING_BYTES: usize = "\r\n".len();

/// The methods that affect the length of a response.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Method {
    /// The response has no body.
    Head,
    /// A successful response opens a tunnel.
    Connect,
    /// Any other method.
    #[default]
    Other,
}

/// The kind of message that a stream carries next.
#[derive(Clone, Copy)]
pub enum Message {
    /// A request.
    Request,
    /// The response to a request with this method.
    ResponseTo(Method),
}

/// The start line and headers of a message.
#[derive(Clone, Default, Debug)]
pub struct Head {
    /// Empty in a response.
    pub method: String,
    /// The path and query. Empty in a response.
    pub target: String,
    /// 0 in a request.
    pub status: u16,
    /// 1 for HTTP/1.1.
    pub minor_version: u8,
    /// The names in lower case, with their values.
    pub headers: Vec<(String, String)>,
}

impl Head {
    /// The head of the request with which these bytes start.
    pub fn of_request(mut bytes: &[u8]) -> Option<Self> {
        let mut reader = Reader::default();
        while !bytes.is_empty() {
            if let Piece::Head(head) = reader.read(&mut bytes, Message::Request) {
                return Some(head);
            }
        }
        None
    }

    /// The last value of a header, whose name must be in lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().rfind(|(other, _)| other == name).map(|(_, value)| &**value)
    }

    pub(super) fn is_chunked(&self) -> bool {
        self.header("transfer-encoding")
            .is_some_and(|codings| codings.to_ascii_lowercase().ends_with("chunked"))
    }

    /// Whether it is a response such as `100 Continue`, which another one follows.
    pub fn is_interim(&self) -> bool {
        (100..200).contains(&self.status) && self.status != 101
    }
}

/// The meaning of the bytes that one read has consumed.
#[derive(Debug)]
pub enum Piece<'a> {
    /// They complete a head.
    Head(Head),
    /// They were expected to be a head, but are not. The rest of the stream is opaque.
    NotHttp,
    /// They contain this part of a body, without any chunk framing. It may be empty.
    Body(&'a [u8]),
    /// An incomplete head, chunk framing, or a part of an opaque stream.
    Other,
}

impl Piece<'_> {
    /// Whether it is the head of a final response, or takes the place of one.
    pub fn is_final_head(&self) -> bool {
        match self {
            Self::Head(head) => !head.is_interim(),
            Self::NotHttp => true,
            Self::Body(_) | Self::Other => false,
        }
    }
}

/// Follows one direction of a connection.
#[derive(Default)]
pub struct Reader {
    state: State,
    /// An incomplete head, chunk size or trailer.
    partial: Vec<u8>,
    line_count: usize,
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
enum State {
    #[default]
    Head,
    Body(usize),
    BodyUntilClose,
    ChunkSize,
    /// The remaining bytes of a chunk, with its line ending.
    Chunk(usize),
    Trailers,
    Opaque,
}

impl Reader {
    /// Whether the last message is complete, and no byte of the next one has been read.
    pub fn is_between_messages(&self) -> bool {
        self.state == State::Head && self.partial.is_empty()
    }

    /// Whether the stream is not HTTP/1, or has switched protocols.
    pub fn is_opaque(&self) -> bool {
        self.state == State::Opaque
    }

    /// Whether no message is in progress.
    pub fn has_finished(&self) -> bool {
        self.is_between_messages() || self.is_opaque()
    }

    /// Consumes at least one byte of `data`, and none beyond the end of a head or a message.
    pub fn read<'a>(&mut self, data: &mut &'a [u8], message: Message) -> Piece<'a> {
        match self.state {
            State::Opaque => {
                *data = &[];
                Piece::Other
            }
            State::BodyUntilClose => Piece::Body(std::mem::take(data)),
            State::Body(left) => {
                let part = take(data, left);
                self.state =
                    if part.len() < left { State::Body(left - part.len()) } else { State::Head };
                Piece::Body(part)
            }
            State::Chunk(left) => {
                let mut part = take(data, left);
                self.state = if part.len() < left {
                    State::Chunk(left - part.len())
                } else {
                    State::ChunkSize
                };
                Piece::Body(take(&mut part, left.saturating_sub(CHUNK_ENDING_BYTES)))
            }
            State::Head | State::ChunkSize | State::Trailers => self.read_lines(data, message),
        }
    }

    fn read_lines(&mut self, data: &mut &[u8], message: Message) -> Piece<'static> {
        // A head or trailer can end only with an empty line.
        while !data.is_empty() && self.partial.len() <= HEAD_BYTES_MAX {
            let line = take_line(data);
            self.partial.extend_from_slice(&line[..line.len().min(HEAD_BYTES_MAX + 1)]);
            self.line_count += usize::from(line.ends_with(b"\n"));
            if self.state == State::ChunkSize || matches!(line, b"\n" | b"\r\n") {
                break;
            }
        }
        let (next, piece) = match self.parse(message) {
            Some(Status::Complete(parsed)) => parsed,
            Some(Status::Partial) => return Piece::Other,
            None => {
                *data = &[];
                (
                    State::Opaque,
                    if self.state == State::Head { Piece::NotHttp } else { Piece::Other },
                )
            }
        };
        *self = Self { state: next, ..Self::default() };
        piece
    }

    /// Parses a head, chunk size or trailer, and returns the next state. `None` if it is malformed.
    fn parse(&self, message: Message) -> Option<Status<(State, Piece<'static>)>> {
        let bytes = Some(&*self.partial).filter(|bytes| bytes.len() <= HEAD_BYTES_MAX)?;
        let mut headers = vec![EMPTY_HEADER; self.line_count];
        Some(Status::Complete(match (self.state, message) {
            (State::ChunkSize, _) => match httparse::parse_chunk_size(bytes).ok()? {
                Status::Complete((_, 0)) => (State::Trailers, Piece::Other),
                Status::Complete((_, size)) => {
                    let size = usize::try_from(size).ok()?.checked_add(CHUNK_ENDING_BYTES)?;
                    (State::Chunk(size), Piece::Other)
                }
                Status::Partial => return Some(Status::Partial),
            },
            (State::Trailers, _) => match httparse::parse_headers(bytes, &mut headers).ok()? {
                Status::Complete(_) => (State::Head, Piece::Other),
                Status::Partial => return Some(Status::Partial),
            },
            (_, Message::Request) => {
                let mut request = httparse::Request::new(&mut headers);
                if request.parse(bytes).ok()?.is_partial() {
                    return Some(Status::Partial);
                }
                let (method, target) = (request.method?.into(), request.path?.into());
                let head = Head { method, target, ..head(request.version?, request.headers) };
                (body(&head, State::Head)?, Piece::Head(head))
            }
            (_, Message::ResponseTo(method)) => {
                let mut response = httparse::Response::new(&mut headers);
                if response.parse(bytes).ok()?.is_partial() {
                    return Some(Status::Partial);
                }
                let head =
                    Head { status: response.code?, ..head(response.version?, response.headers) };
                let next = match (head.status, method) {
                    (101, _) | (200..=299, Method::Connect) => State::Opaque,
                    (100..=199 | 204 | 304, _) | (_, Method::Head) => State::Head,
                    _ => body(&head, State::BodyUntilClose)?,
                };
                (next, Piece::Head(head))
            }
        }))
    }
}

fn head(minor_version: u8, headers: &[Header<'_>]) -> Head {
    let owned = |header: &Header<'_>| {
        (
            header.name.to_ascii_lowercase(),
            String::from_utf8_lossy(header.value.trim_ascii()).into(),
        )
    };
    Head { minor_version, headers: headers.iter().map(owned).collect(), ..Head::default() }
}

/// The state after a head. Returns `None` for an invalid length.
fn body(head: &Head, without_length: State) -> Option<State> {
    if head.header("transfer-encoding").is_some() {
        return Some(if head.is_chunked() { State::ChunkSize } else { State::BodyUntilClose });
    }
    let Some(length) = head.header("content-length") else { return Some(without_length) };
    match length.parse().ok()? {
        0 => Some(State::Head),
        length => Some(State::Body(length)),
    }
}

/// Whether these bytes start with a complete request line. `None` if no further bytes can make them.
pub(super) fn has_request_line(bytes: &[u8]) -> Option<bool> {
    let mut request = httparse::Request::new(&mut []);
    let is_valid = request.parse(bytes).is_ok();
    (is_valid || request.version.is_some()).then_some(request.version.is_some())
}

/// Whether a segment starts with a request line. One that is longer than the segment is recognised
/// by its method.
pub(super) fn starts_request(bytes: &[u8]) -> bool {
    const STARTS: [&str; 7] =
        ["GET /", "HEAD /", "POST /", "PUT /", "PATCH /", "DELETE /", "OPTIONS /"];
    let is_usual = || STARTS.iter().any(|start| bytes.starts_with(start.as_bytes()));
    has_request_line(bytes).is_some_and(|is_complete| is_complete || is_usual())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The offsets at which messages end, if the stream arrives in pieces of `size` bytes.
    fn ends(stream: &str, message: Message, size: usize) -> Vec<usize> {
        let (mut reader, mut ends, mut offset) = (Reader::default(), Vec::new(), 0);
        for piece in stream.as_bytes().chunks(size) {
            offset += piece.len();
            let mut data = piece;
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
