//! The proxy that makes a store refuse a request.
//!
//! An invented error would leave the server with a transaction that the client believes aborted. So the
//! server receives a substitute for the request, which changes its state as the real error does. Only the
//! wording of its response is then changed.

use std::collections::VecDeque;

use crate::codec::{Codec, Frame, FrameKind, Side, StreamId};
use crate::fault::RequestFault;
use crate::interceptor::{Intercepted, Interceptor};
use crate::store_error::{Occasion, Refusal, StoreError};

/// The codec of a store. It lists the errors that are possible for each request in `Request::refusals`.
pub(crate) trait Store: Codec + Default {
    /// Treats a message of a refused request. The codec has read everything before it.
    fn refuse(&self, error: StoreError, message: &[u8]) -> Treatment;

    /// The part of a response to a substitute that the client receives, if it is not the last one.
    fn trim(_response: &[u8]) -> Vec<u8> {
        Vec::new()
    }

    /// Converts the last response to a substitute.
    fn reword(refused: &Refused, response: &[u8]) -> Vec<u8>;

    /// What to ask the server on another connection, if only it knows whether `message` can have `error`.
    fn question(&self, _error: StoreError, _message: &[u8]) -> Option<Vec<u8>> {
        None
    }

    /// Reads the answer so far to the question about `message`. Returns whether that settles the question, as it
    /// must if it `is_last`.
    fn learn(&mut self, _message: &[u8], _answer: &[u8], _is_last: bool) -> bool {
        true
    }

    /// Whether the server's answers rule out an error that the codec has listed.
    fn rules_out(&self, _error: StoreError, _message: &[u8]) -> bool {
        false
    }
}

/// A client's message that the server has not received as it is.
#[derive(PartialEq, Eq)]
pub(crate) struct Refused {
    pub(crate) error: StoreError,
    pub(crate) original: Vec<u8>,
    pub(crate) substitute: Vec<u8>,
    /// The table that its request addresses.
    pub(crate) target: String,
}

/// A question to the server, during which the client's messages wait.
struct Inquiry {
    message: Vec<u8>,
    unsent: Vec<u8>,
    answer: Vec<u8>,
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
    Trim,
    Reword(Refused),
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
    aimed: Vec<RequestFault>,
    active: Option<StoreError>,
    /// The client's frames that have not been treated.
    waiting: VecDeque<Frame>,
    inquiry: Option<Inquiry>,
    /// The number of finished inquiries, which names the connection of the next one.
    inquiry_count: StreamId,
    is_undecoded: bool,
    is_closed: bool,
    out: Intercepted,
}

impl<S: Store> Interceptor for StoreProxy<S> {
    fn arm(&mut self, faults: &[RequestFault]) {
        self.armed = faults.iter().copied().filter(|fault| fault.store_error().is_some()).collect();
    }

    fn aim(&mut self, faults: &[RequestFault]) {
        self.aimed = faults.to_vec();
    }

    fn feed(&mut self, from: Side, bytes: &[u8]) {
        if self.is_closed {
            return;
        }
        self.held[from].bytes.extend(bytes);
        let frames = self.decode(from, from, bytes);
        if from == Side::Client {
            self.waiting.extend(frames);
            return self.read_requests();
        }
        for frame in frames {
            self.read_response(&frame);
        }
        if self.is_undecoded || self.due.front().is_none_or(|due| *due == Due::Forward) {
            self.forward_until(Side::Server, usize::MAX);
        }
    }

    fn feed_retry(&mut self, stream: StreamId, bytes: &[u8], is_last: bool) {
        if let Some(Inquiry { message, answer, .. }) = &mut self.inquiry
            && stream == self.inquiry_count
        {
            answer.extend(bytes);
            if self.views[Side::Server].learn(message, answer, is_last) {
                self.inquiry = None;
                self.inquiry_count += 1;
                self.read_requests();
            }
        }
    }

    fn flush(&mut self) -> Intercepted {
        if let Some(inquiry) = &mut self.inquiry {
            self.out.to_retries.insert(self.inquiry_count, std::mem::take(&mut inquiry.unsent));
        }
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
                FrameKind::Request { expects_response: true, .. }
                    | FrameKind::Prompt
                    | FrameKind::Ping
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

    fn read_requests(&mut self) {
        while self.inquiry.is_none()
            && let Some(frame) = self.waiting.pop_front()
        {
            self.inquiry = self.inquiry_about(&frame);
            if self.inquiry.is_some() {
                self.waiting.push_front(frame);
            } else {
                self.read_request(&frame);
            }
        }
        let awaits_whole_message = self.active.is_some() || !self.armed.is_empty();
        if self.inquiry.is_none() && (self.is_undecoded || !awaits_whole_message) {
            self.forward_until(Side::Client, usize::MAX);
        }
    }

    fn inquiry_about(&mut self, frame: &Frame) -> Option<Inquiry> {
        let FrameKind::Request { request, .. } = &frame.kind else { return None };
        let held = &mut self.held[Side::Client];
        let start = frame.bytes.start.checked_sub(held.offset)?;
        let is_wanted = |error: &StoreError| match self.active {
            Some(active) => active == *error,
            None => self.armed.contains(&RequestFault::Refuse(*error)),
        };
        request.refusals().iter().map(|refusal| refusal.error).filter(is_wanted).find_map(|error| {
            let message = held.bytes.make_contiguous().get(start..start + frame.bytes.len())?;
            let unsent = self.views[Side::Server].question(error, message)?;
            Some(Inquiry { message: message.to_vec(), unsent, answer: Vec::new() })
        })
    }

    fn read_request(&mut self, frame: &Frame) {
        let message = self.held[Side::Client].take_until(frame.bytes.end);
        let mut target = "";
        if let FrameKind::Request { request, .. } = &frame.kind {
            target = &request.target;
            if self.active.is_none() && message.len() == frame.bytes.len() {
                self.activate(request.refusals(), &message);
            }
        }
        let Some(error) = self.active else { return self.forward(Side::Client, &message) };
        match self.views[Side::Server].refuse(error, &message) {
            Treatment::Forward => self.forward(Side::Client, &message),
            Treatment::Substitute(substitute) => {
                let count = self.send(Side::Client, &substitute);
                let refused =
                    Refused { error, original: message, substitute, target: target.into() };
                self.due.extend((1..count).map(|_| Due::Trim));
                self.due.extend((count > 0).then_some(Due::Reword(refused)));
                if error.is_conflict() {
                    self.active = None;
                }
            }
            Treatment::Close(farewell) => {
                self.send(Side::Server, &farewell);
                self.is_closed = true;
            }
        }
    }

    fn activate(&mut self, possible: &[Refusal], message: &[u8]) {
        for &Refusal { error, occasion } in possible {
            let fault = RequestFault::Refuse(error);
            if let Some(index) = self.armed.iter().position(|armed| *armed == fault)
                && (occasion != Occasion::UnlikelyRows || self.aimed.contains(&fault))
                && !self.views[Side::Server].rules_out(error, message)
            {
                self.out.taken.push(self.armed.remove(index));
                self.active = Some(error);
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
            Some(Due::Trim) => self.forward(Side::Server, &S::trim(&response)),
            Some(Due::Reword(refused)) => {
                self.forward(Side::Server, &S::reword(&refused, &response));
            }
        }
        if self.due.is_empty() && self.active == Some(StoreError::Loading) {
            self.active = None;
        }
    }
}
