//! The request and the response of one stream.

use sha2::{Digest as _, Sha256};

use super::framing::{Kind, Unit};
use super::grpc::{self, MessageCounter};
use super::hpack::Fields;
use crate::body::Body;
use crate::buffer::Buffer;
use crate::codec::{FrameKind, Side};
use crate::http;
use crate::request::Request;
use crate::response::{Response, ResponseClass};

const REFUSED_STREAM: u32 = 7;

pub(super) struct Stream {
    head: Fields,
    status: Option<u16>,
    bodies: Bodies,
    response_body: Body,
    has_ended: [bool; 2],
}

enum Bodies {
    Http([Buffer; 2]),
    Grpc { messages: [MessageCounter; 2], response: Sha256 },
}

impl Stream {
    pub(super) fn new(head: Fields, has_ended: bool) -> Self {
        let bodies = if grpc::is_grpc(&head) {
            Bodies::Grpc { messages: Default::default(), response: Sha256::new() }
        } else {
            Bodies::Http(Default::default())
        };
        Self {
            head,
            status: None,
            bodies,
            response_body: Body::default(),
            has_ended: [has_ended, false],
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.has_ended == [true; 2]
    }

    pub(super) fn heap_bytes(&self) -> usize {
        self.head.heap_bytes()
            + match &self.bodies {
                Bodies::Http(bodies) => bodies.iter().map(|body| body.kept().len()).sum(),
                Bodies::Grpc { .. } => 0,
            }
    }

    pub(super) fn request(&self) -> Request {
        let Bodies::Http([body, _]) = &self.bodies else { return grpc::request(self.path(), "") };
        let header = |name: &str| {
            self.head.get(name).or_else(|| self.head.get(":authority").filter(|_| name == "host"))
        };
        http::request(
            self.head.get(":method").unwrap_or_default(),
            self.path(),
            &header,
            body.kept(),
        )
    }

    fn path(&self) -> &str {
        self.head.get(":path").unwrap_or_default()
    }

    /// Reads a unit after the request's headers. Of the bodies, it keeps only what fits in `room_bytes`.
    pub(super) fn read(&mut self, from: Side, unit: &Unit, room_bytes: usize) -> FrameKind {
        let was_ended = self.has_ended[from];
        self.has_ended[from] |= unit.ends_stream;
        let message = match &unit.kind {
            &Kind::Reset { code } => {
                self.has_ended = [true; 2];
                let name = if code == REFUSED_STREAM { "stream refused" } else { "stream reset" };
                let response = Response::new(name, ResponseClass::Error(name.into()), &[]);
                let is_answer = from == Side::Server && !was_ended;
                return if is_answer { FrameKind::Response(response) } else { FrameKind::Noise };
            }
            Kind::Data(_) => self.read_data(from, unit.content(), room_bytes),
            Kind::Headers(fields) if from == Side::Server && self.status.is_none() => {
                self.status = fields.final_status();
                self.response_body = Body::new(|name| fields.get(name), true);
                let status = self.status.filter(|_| !grpc::is_grpc(fields));
                status.map(|status| FrameKind::ResponseHead(http::response(status, &[])))
            }
            Kind::Headers(_) => None,
            _ => return FrameKind::Noise,
        };
        match (unit.ends_stream, from, &self.bodies) {
            (true, Side::Server, _) => FrameKind::Response(Response {
                extent: self.response_body.extent,
                ..self.response(unit)
            }),
            (true, Side::Client, Bodies::Http(_)) => FrameKind::Relabel(self.request()),
            _ => message.unwrap_or(FrameKind::More),
        }
    }

    /// The later messages of a streaming call are sites, because they renew leases and deliver work.
    fn read_data(&mut self, from: Side, content: &[u8], room_bytes: usize) -> Option<FrameKind> {
        if from == Side::Server {
            self.response_body.read(content, u16::MAX);
        }
        let (messages, response) = match &mut self.bodies {
            Bodies::Http(bodies) => {
                bodies[from].push(&content[..content.len().min(room_bytes)]);
                return None;
            }
            Bodies::Grpc { messages, response } => (&mut messages[from], response),
        };
        if from == Side::Server {
            response.update(content);
        }
        let earlier = messages.started;
        messages.read(content);
        if messages.started == earlier {
            return None;
        }
        let message = || grpc::request(self.path(), " message");
        Some(match (from, earlier) {
            (Side::Client, 0) => FrameKind::More,
            (Side::Client, _) => FrameKind::request(message(), false),
            (Side::Server, 0) => {
                FrameKind::ResponseHead(Response::new("message", ResponseClass::Success, content))
            }
            (Side::Server, _) => FrameKind::Push(Request { writes: false, ..message() }),
        })
    }

    fn response(&self, last: &Unit) -> Response {
        let status = self.status.unwrap_or_default();
        match &self.bodies {
            Bodies::Http([_, body]) => http::response(status, body.kept()),
            Bodies::Grpc { response, .. } => {
                let outcome = if let Kind::Headers(fields) = &last.kind {
                    grpc::response(fields)
                } else {
                    None
                };
                let content = response.clone().finalize().into();
                Response { content, ..outcome.unwrap_or_else(|| http::response(status, &[])) }
            }
        }
    }
}
