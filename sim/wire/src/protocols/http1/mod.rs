//! HTTP/1. A message is two frames: its head, and its body, which may refine what the head says.

mod cutter;
mod framer;
mod reader;

use std::ops::Range;

pub use self::cutter::{Cutter, Progress};
pub use self::framer::Framer;
pub use self::reader::{Head, Message, Method, Piece, Reader};
use super::Protocol;
use crate::body::Body;
use crate::buffer::Buffer;
use crate::codec::{Codec, Detection, Frame, FrameKind, Side};
use crate::fault::RequestFault;
use crate::http;
use crate::request::Request;
use crate::response::Response;

/// The entry in the table of protocols.
pub const PROTOCOL: Protocol = Protocol {
    name: "HTTP/1",
    is_store: false,
    has_statements: false,
    access: None,
    cells: None,
    is_multiplexed: false,
    faults: RequestFault::HTTP,
    detect: |client, _| match reader::has_request_line(client) {
        Some(true) => Detection::Yes,
        Some(false) => Detection::NeedMore,
        None => Detection::No,
    },
    codec: || Box::<Http1>::default(),
    interceptor: None,
};

#[derive(Default)]
struct Http1 {
    framer: Framer,
    sides: [Direction; 2],
}

#[derive(Default)]
struct Direction {
    /// The bytes after the last frame.
    unframed: Range<usize>,
    /// The head of the message whose body is being read.
    head: Option<Head>,
    body: Buffer,
    followed: Body,
}

/// Labels a request.
pub fn request(head: &Head, body: &[u8]) -> Request {
    http::request(&head.method, &head.target, &|name| head.header(name), body)
}

impl Codec for Http1 {
    fn feed(&mut self, from: Side, mut bytes: &[u8], out: &mut Vec<Frame>) {
        let side = &mut self.sides[from];
        while !bytes.is_empty() {
            let length = bytes.len();
            let (piece, reader) = match from {
                Side::Client => (self.framer.read_request(&mut bytes), &self.framer.requests),
                Side::Server => (self.framer.read_response(&mut bytes), &self.framer.responses),
            };
            side.unframed.end += length - bytes.len();
            let kind = match piece {
                Piece::Head(head) => Some(side.start(from, head, reader.has_finished())),
                Piece::Body(part) => {
                    side.body.push(part);
                    side.followed.read(part, u16::MAX);
                    None
                }
                Piece::NotHttp | Piece::Other => None,
            };
            if let Some(kind) =
                kind.or_else(|| reader.is_between_messages().then(|| side.end(from)))
            {
                out.push(Frame { stream: 0, bytes: side.unframed.clone(), kind });
                side.unframed.start = side.unframed.end;
            }
            if reader.is_opaque() {
                return out.push(Frame::undecoded(side.unframed.start));
            }
        }
    }

    fn unfinished(&self, from: Side) -> Option<Frame> {
        let Direction { unframed, head, body, .. } = &self.sides[from];
        let status = head.as_ref()?.status;
        let kind = match from {
            Side::Client => FrameKind::More,
            Side::Server => FrameKind::ResponseHead(self.sides[from].response(status, body.kept())),
        };
        Some(Frame { stream: 0, bytes: unframed.clone(), kind })
    }
}

impl Direction {
    fn response(&self, status: u16, body: &[u8]) -> Response {
        Response { extent: self.followed.extent, ..http::response(status, body) }
    }

    fn start(&mut self, from: Side, head: Head, is_complete: bool) -> FrameKind {
        let kind = match from {
            Side::Client => FrameKind::request(request(&head, &[]), true),
            Side::Server if head.is_interim() => FrameKind::More,
            Side::Server if is_complete => FrameKind::Response(http::response(head.status, &[])),
            Side::Server => FrameKind::ResponseHead(http::response(head.status, &[])),
        };
        self.followed = Body::new(|name| head.header(name), head.is_chunked());
        self.head = (!is_complete).then_some(head);
        kind
    }

    fn end(&mut self, from: Side) -> FrameKind {
        let (head, (_, body)) = (self.head.take().unwrap_or_default(), self.body.finish());
        match from {
            Side::Client => FrameKind::Relabel(request(&head, &body)),
            Side::Server => FrameKind::Response(self.response(head.status, &body)),
        }
    }
}
