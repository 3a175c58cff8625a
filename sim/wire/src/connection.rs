//! Detection of a connection's protocol, and the pairing of its responses with its requests.

use std::collections::BTreeMap;

use crate::buffer::KEPT_BYTES_MAX;
use crate::codec::{Codec, Frame, FrameKind, PENDING_MAX, Side, StreamId};
use crate::protocols::Protocol;

/// The number of recently used streams whose latest message is remembered.
const STREAMS_MAX: usize = 1 << 12;

/// A frame, with the request or push that it is a part of or a response to.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Paired {
    /// The sender of the frame.
    pub from: Side,
    /// The number of requests and pushes before that one. `None` if the frame belongs to none.
    pub message: Option<usize>,
    /// The frame.
    pub frame: Frame,
}

/// Follows both directions of one connection.
#[derive(Default)]
pub struct Connection {
    codec: Option<(&'static Protocol, Box<dyn Codec>)>,
    /// The bytes of each side while the protocol is unknown.
    opening: [Vec<u8>; 2],
    /// The order and sizes in which they came.
    opening_pieces: Vec<(Side, usize)>,
    is_undecoded: [bool; 2],
    message_count: usize,
    /// The number of responses that each message awaits.
    pending: BTreeMap<(StreamId, usize), usize>,
    /// The latest request and push of each stream.
    latest: BTreeMap<StreamId, [Option<usize>; 2]>,
}

impl Connection {
    /// The protocol, once it is known.
    pub fn protocol(&self) -> Option<&'static Protocol> {
        self.codec.as_ref().map(|(protocol, _)| *protocol)
    }

    /// Reads the next bytes of a side. When they reveal the protocol, the result includes the earlier
    /// frames of both sides.
    pub fn feed(&mut self, from: Side, bytes: &[u8]) -> Vec<Paired> {
        if self.is_undecoded[from] || bytes.is_empty() {
            return Vec::new();
        }
        let Some((_, codec)) = &mut self.codec else { return self.detect(from, bytes) };
        let mut frames = Vec::new();
        codec.feed(from, bytes, &mut frames);
        frames.into_iter().map_while(|frame| self.pair(from, frame)).collect()
    }

    /// See [`Codec::unfinished`].
    pub fn unfinished(&self, from: Side) -> Option<Paired> {
        let (_, codec) = self.codec.as_ref().filter(|_| !self.is_undecoded[from])?;
        let frame = codec.unfinished(from)?;
        Some(Paired { from, message: self.current(from, frame.stream), frame })
    }

    fn detect(&mut self, from: Side, bytes: &[u8]) -> Vec<Paired> {
        self.opening[from].extend_from_slice(bytes);
        match self.opening_pieces.last_mut() {
            Some((side, length)) if *side == from => *length += bytes.len(),
            _ => self.opening_pieces.push((from, bytes.len())),
        }
        match Protocol::candidate(&self.opening[Side::Client], &self.opening[Side::Server]) {
            Some((protocol, true)) => self.codec = Some((protocol, (protocol.codec)())),
            Some(_) if self.opening[from].len() <= KEPT_BYTES_MAX => return Vec::new(),
            _ => self.is_undecoded = [true; 2],
        }
        let (opening, mut offsets) = (std::mem::take(&mut self.opening), [0; 2]);
        let mut paired = Vec::new();
        for (side, length) in std::mem::take(&mut self.opening_pieces) {
            paired.extend(self.feed(side, &opening[side][offsets[side]..][..length]));
            offsets[side] += length;
        }
        paired
    }

    fn pair(&mut self, from: Side, frame: Frame) -> Option<Paired> {
        if self.is_undecoded[from] {
            return None;
        }
        let stream = frame.stream;
        let message = match frame.kind {
            FrameKind::Request { .. } | FrameKind::Push(_) => Some(self.start(from, stream)),
            FrameKind::Relabel(_) | FrameKind::Prompt | FrameKind::Ping | FrameKind::More => {
                self.current(from, stream)
            }
            FrameKind::ResponseHead(_) => self.oldest_pending(stream),
            FrameKind::Response(_) => self.answer(stream),
            FrameKind::Noise => None,
            FrameKind::Undecoded => {
                self.is_undecoded[from] = true;
                None
            }
        };
        if let FrameKind::Request { expects_response: true, .. }
        | FrameKind::Prompt
        | FrameKind::Ping = frame.kind
            && let Some(message) = message
        {
            *self.pending.entry((stream, message)).or_default() += 1;
            self.is_undecoded[from] = self.pending.len() > PENDING_MAX;
        }
        Some(Paired { from, message, frame })
    }

    fn start(&mut self, from: Side, stream: StreamId) -> usize {
        let message = self.message_count;
        self.message_count += 1;
        self.latest.entry(stream).or_default()[from] = Some(message);
        if self.latest.len() > 2 * STREAMS_MAX {
            self.latest
                .retain(|_, [request, push]| *request.max(push) > Some(message - STREAMS_MAX));
        }
        message
    }

    /// The message that further bytes of a side belong to.
    fn current(&self, from: Side, stream: StreamId) -> Option<usize> {
        let [request, push] = self.latest.get(&stream).copied().unwrap_or_default();
        match from {
            Side::Client => request.or_else(|| self.oldest_pending(stream)),
            Side::Server => self.oldest_pending(stream).or(request.max(push)),
        }
    }

    fn oldest_pending(&self, stream: StreamId) -> Option<usize> {
        let ((_, message), _) = self.pending.range((stream, 0)..=(stream, usize::MAX)).next()?;
        Some(*message)
    }

    fn answer(&mut self, stream: StreamId) -> Option<usize> {
        let message = self.oldest_pending(stream)?;
        let due = self.pending.remove(&(stream, message))?;
        if due > 1 {
            self.pending.insert((stream, message), due - 1);
        }
        Some(message)
    }
}
