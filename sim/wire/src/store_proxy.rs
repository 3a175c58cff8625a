//! The proxy that makes a store refuse a request.
//!
//! An invented error would leave the server with a transaction that the client believes aborted. So the
//! server receives a substitute for the request, which changes its state as the real error does. Only the
//! wording of its response is then changed.

use std::collections::VecDeque;

use crate::codec::{Codec, Frame, FrameKind, Side};
use crate::fault::RequestFault;
use crate::interceptor::{Intercepted, Interceptor};
use crate::store_error::StoreError;

/// The codec of a store. It lists the errors that are possible for each request in `Request::refusals`.
pub(crate) trait Store: Codec + Default {
    /// Treats a message of a refused request. The codec has read everything before it.
    fn refuse(&self, error: StoreError, message: &[u8]) -> Treatment;

    /// Converts the last response to the substitute for `message`.
    fn reword(error: StoreError, message: &[u8], response: &[u8]) -> Vec<u8>;
}

/// What becomes of a client's message.
pub(crate) enum Treatment {
    Forward,
    /// The server receives these bytes instead.
    Substitute(Vec<u8>),
    /// The client receives these bytes, and the connection ends for both sides.
    Close(Vec<u8>),
}

/// What becomes of a response that the server has yet to send.
#[derive(PartialEq, Eq)]
enum Due {
    Forward,
    Discard,
    /// It answers the substitute for this message.
    Reword(StoreError, Vec<u8>),
}

/// The bytes of one side that have not been passed on.
#[derive(Default)]
struct Held {
    offset: usize,
    bytes: VecDeque<u8>,
}

impl Held {
    fn take_until(&mut self, offset: usize) -> Vec<u8> {
        let length = offset.saturating_sub(self.offset).min(self.bytes.len());
        self.offset += length;
        self.bytes.drain(..length).collect()
    }
}

#[derive(Default)]
pub(crate) struct StoreProxy<S> {
    /// The conversation as each side knows it.
    views: [S; 2],
    held: [Held; 2],
    due: VecDeque<Due>,
    /// The faults that wait for a request which they can take.
    armed: Vec<RequestFault>,
    active: Option<StoreError>,
    is_undecoded: bool,
    is_closed: bool,
    out: Intercepted,
}

impl<S: Store> Interceptor for StoreProxy<S> {
    fn arm(&mut self, faults: &[RequestFault]) {
        self.armed = faults.iter().copied().filter(|fault| fault.store_error().is_some()).collect();
    }

    fn feed(&mut self, from: Side, bytes: &[u8]) {
        if self.is_closed {
            return;
        }
        self.held[from].bytes.extend(bytes);
        for frame in self.decode(from, from, bytes) {
            match from {
                Side::Client => self.read_request(&frame),
                Side::Server => self.read_response(&frame),
            }
        }
        let awaits_whole_message = match from {
            Side::Client => self.active.is_some() || !self.armed.is_empty(),
            Side::Server => self.due.front().is_some_and(|due| *due != Due::Forward),
        };
        if self.is_undecoded || !awaits_whole_message {
            self.forward_until(from, usize::MAX);
        }
    }

    fn flush(&mut self) -> Intercepted {
        Intercepted { is_closed: self.is_closed, ..std::mem::take(&mut self.out) }
    }
}

impl<S: Store> StoreProxy<S> {
    fn decode(&mut self, view: Side, from: Side, bytes: &[u8]) -> Vec<Frame> {
        let mut frames = Vec::new();
        if !self.is_undecoded && !bytes.is_empty() {
            self.views[view].feed(from, bytes, &mut frames);
            self.is_undecoded = frames.pop_if(|last| last.kind == FrameKind::Undecoded).is_some();
        }
        frames
    }

    /// Sends bytes in the name of a side. Returns the number of responses that they ask for.
    fn send(&mut self, from: Side, bytes: &[u8]) -> usize {
        if self.is_closed {
            return 0;
        }
        let to = if from == Side::Client { Side::Server } else { Side::Client };
        self.out.to[to].extend(bytes);
        let asks = |frame: &&Frame| {
            matches!(
                frame.kind,
                FrameKind::Request { expects_response: true, .. } | FrameKind::Prompt
            )
        };
        self.decode(to, from, bytes).iter().filter(asks).count()
    }

    fn forward(&mut self, from: Side, bytes: &[u8]) {
        let count = self.send(from, bytes);
        self.due.extend((0..count).map(|_| Due::Forward));
    }

    fn forward_until(&mut self, from: Side, offset: usize) {
        let bytes = self.held[from].take_until(offset);
        self.forward(from, &bytes);
    }

    fn read_request(&mut self, frame: &Frame) {
        let message = self.held[Side::Client].take_until(frame.bytes.end);
        if let (None, FrameKind::Request { request, .. }) = (self.active, &frame.kind)
            && message.len() == frame.bytes.len()
        {
            self.activate(request.refusals());
        }
        let Some(error) = self.active else { return self.forward(Side::Client, &message) };
        match self.views[Side::Server].refuse(error, &message) {
            Treatment::Forward => self.forward(Side::Client, &message),
            Treatment::Substitute(substitute) => {
                let count = self.send(Side::Client, &substitute);
                self.due.extend((1..count).map(|_| Due::Discard));
                self.due.push_back(Due::Reword(error, message));
                if matches!(error, StoreError::Deadlock | StoreError::SerializationFailure) {
                    self.active = None;
                }
            }
            Treatment::Close(farewell) => {
                self.send(Side::Server, &farewell);
                self.is_closed = true;
            }
        }
    }

    fn activate(&mut self, possible: &[StoreError]) {
        for error in possible {
            let fault = RequestFault::Refuse(*error);
            if let Some(index) = self.armed.iter().position(|armed| *armed == fault) {
                self.out.taken.push(self.armed.remove(index));
                self.active = Some(*error);
                return;
            }
        }
    }

    fn read_response(&mut self, frame: &Frame) {
        match frame.kind {
            FrameKind::Response(_) => self.forward_until(Side::Server, frame.bytes.start),
            _ => return,
        }
        let response = self.held[Side::Server].take_until(frame.bytes.end);
        match self.due.pop_front() {
            None | Some(Due::Forward) => self.forward(Side::Server, &response),
            Some(Due::Discard) => {}
            Some(Due::Reword(error, message)) => {
                self.forward(Side::Server, &S::reword(error, &message, &response));
            }
        }
        if self.due.is_empty() && self.active == Some(StoreError::Loading) {
            self.active = None;
        }
    }
}
