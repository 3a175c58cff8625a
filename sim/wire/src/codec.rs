//! The interface that each protocol implements.

use std::ops::{Index, IndexMut, Range};

use crate::request::Request;
use crate::response::Response;

/// An end of a connection. It indexes a pair of values, of which the client's is the first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Side {
    /// The end that opened the connection.
    Client,
    /// The end that accepted it.
    Server,
}

impl<T> Index<Side> for [T; 2] {
    type Output = T;

    fn index(&self, side: Side) -> &T {
        &self[side as usize]
    }
}

impl<T> IndexMut<Side> for [T; 2] {
    fn index_mut(&mut self, side: Side) -> &mut T {
        &mut self[side as usize]
    }
}

/// A sequence of requests that are answered in order. A protocol without streams uses 0.
pub type StreamId = u64;

/// The meaning of some bytes of one side.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Frame {
    /// The stream to which the bytes belong.
    pub stream: StreamId,
    /// Offsets from the first byte that this side has sent. Frames may overlap.
    pub bytes: Range<usize>,
    /// The meaning.
    pub kind: FrameKind,
}

impl Frame {
    /// The last frame of a side, which cannot be read from this offset on.
    pub(crate) fn undecoded(offset: usize) -> Self {
        Self { stream: 0, bytes: offset..offset, kind: FrameKind::Undecoded }
    }
}

/// The meanings of a [`Frame`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum FrameKind {
    /// The client starts a request.
    Request {
        /// Its label and facts.
        request: Request,
        /// Whether one [`Response`](Self::Response) on this stream will answer it.
        expects_response: bool,
        /// The session or channel whose transaction it is part of, or 0.
        scope: u64,
    },
    /// More of the stream's latest request, such as a body, which gives it a more exact label.
    Relabel(Request),
    /// More of the stream's latest request, which asks for one more response.
    Prompt,
    /// It asks for a response that only shows the connection to be alive, as a pool does before and after each use. It
    /// travels with the stream's latest request, but is no part of that one's outcome.
    Ping,
    /// The start of a response whose outcome is already known. The request stays pending.
    ResponseHead(Response),
    /// The end of the response to the stream's oldest pending request. It replaces a head.
    Response(Response),
    /// A message that the server sends unasked, and that is a site of its own.
    Push(Request),
    /// From the client, more of the stream's latest request. From the server, a part of the response to the
    /// stream's oldest pending request, or else more of its latest response or push.
    More,
    /// Upkeep of the connection, such as a heartbeat, which is not a site.
    Noise,
    /// This side cannot be read from the start of the range on, and is not fed again.
    Undecoded,
}

impl FrameKind {
    /// A request in the only transaction scope of its connection.
    pub(crate) fn request(request: Request, expects_response: bool) -> Self {
        Self::Request { request, expects_response, scope: 0 }
    }
}

/// A connection with more unanswered requests than this is no longer decoded.
pub(crate) const PENDING_MAX: usize = 1 << 17;

/// The decoder of one connection.
///
/// The frames must not depend on how the bytes are split, and memory must not grow with their number.
pub trait Codec: Send {
    /// Reads the next bytes of a side, and appends the frames of that side which they complete.
    fn feed(&mut self, from: Side, bytes: &[u8], out: &mut Vec<Frame>);

    /// The frame that the bytes after the side's last frame would be, if nothing followed them. This
    /// assigns a long body to its request before it ends. It is `More` or `ResponseHead`.
    fn unfinished(&self, _from: Side) -> Option<Frame> {
        None
    }
}

/// Whether the first bytes of a connection are those of a protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Detection {
    Yes,
    No,
    NeedMore,
}

impl Detection {
    /// Whether `bytes` start with `prefix`.
    pub(crate) fn of_prefix(prefix: &[u8], bytes: &[u8]) -> Self {
        if bytes.len() < prefix.len() && prefix.starts_with(bytes) {
            Self::NeedMore
        } else {
            bytes.starts_with(prefix).into()
        }
    }
}

impl From<bool> for Detection {
    fn from(is_match: bool) -> Self {
        if is_match { Self::Yes } else { Self::No }
    }
}
