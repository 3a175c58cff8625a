//! One client connection through an HTTP/1 proxy.
//!
//! A relay follows its connection from the start and forwards it unchanged, until a fault takes a
//! request. Only a request on an idle connection is taken, so the next response belongs to it.

use bytes::Bytes;
use holdover_wire::http1::{Cutter, Framer, Piece, Progress, Reader};
use holdover_wire::{GATEWAY_TIMEOUT, RequestFault};

use super::drain::Drain;
use super::flow::{FIN, Flow, credit, data};
use crate::kernel::packet::{Packet, Signal};

/// The time between two attempts to reach a server that restarts.
pub(in crate::world) const RECONNECT_NS: u64 = 250_000_000;

/// A proxy waits about a minute for its server. The client's connection is then reset.
const RECONNECTS_MAX: u16 = 240;

pub(super) struct Relay {
    /// The connection as the client knows it.
    client: Flow,
    /// The connection as the server knows it, which differs after a duplicate.
    upstream: Flow,
    mode: Mode,
    framer: Framer,
    /// The connection on which the server receives the taken request, while that is incomplete.
    unfinished: Option<Flow>,
    /// The client's segments that a new upstream connection will receive once it is open.
    backlog: Option<Vec<Signal>>,
    /// The server's segments of an incomplete head.
    withheld: Vec<Bytes>,
    drains: Vec<Drain>,
    /// Whether an error waits for the end of an outage.
    holds_error: bool,
    cutter: Cutter,
    /// The number of refused connections that the proxy will still replace.
    reconnects_left: u16,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Forward,
    /// Awaits the request's head, to respond with this status.
    Reject(u16),
    /// Awaits the response's head, to replace it with this status.
    Replace(u16),
    /// Awaits the response's head, to send the request again.
    Duplicate,
    /// Forwards the request, to send it again if the server's connection ends before the response's head.
    Keep,
    /// Awaits the head of the response to the second delivery.
    Retry,
    /// Forwards the response until it is cut.
    Cut,
    /// Leaves the client waiting until its outage ends.
    Held,
    /// The client has received an error. The connection closes once its request is complete, because
    /// some clients report a failed write instead of the response.
    Failed,
    Closed,
}

/// The packets that a relay sends.
#[derive(Default)]
pub(in crate::world) struct Output {
    pub(in crate::world) packets: Vec<Packet>,
    /// The reset for a server whose discarded response has not ended, to be delivered later.
    pub(in crate::world) abort: Option<Packet>,
    /// The next attempt to connect to a server that has refused one, to arrive after [`RECONNECT_NS`].
    pub(in crate::world) reopen: Option<Packet>,
}

impl Relay {
    pub(super) fn new(flow: Flow) -> Self {
        Self {
            client: flow,
            upstream: flow,
            mode: Mode::Forward,
            framer: Framer::default(),
            unfinished: None,
            backlog: None,
            withheld: Vec::new(),
            drains: Vec::new(),
            holds_error: false,
            cutter: Cutter::default(),
            reconnects_left: 0,
        }
    }

    pub(super) fn upstream(&self) -> Flow {
        self.upstream
    }

    /// Whether the proxy, rather than the other end, answers a keepalive probe on `flow`.
    pub(super) fn terminates(&self, flow: Flow, is_from_client: bool) -> bool {
        self.backlog.is_some() && self.mode == Mode::Retry
            || matches!(self.mode, Mode::Held | Mode::Failed | Mode::Closed)
            || !is_from_client && flow != self.upstream
    }

    /// Whether a fault can take the request that these bytes of the client start.
    pub(super) fn can_take(&self, bytes: &[u8]) -> bool {
        self.mode == Mode::Forward && self.framer.starts_only_request(bytes)
    }

    /// Applies a fault to the request that starts with the client's next segment.
    pub(super) fn take(&mut self, fault: RequestFault, out: &mut Output) {
        self.unfinished = Some(self.upstream);
        self.mode = match fault {
            RequestFault::Reject(status) => {
                let mut drain = Drain::new(self.upstream, Reader::default());
                drain.close(&mut out.packets);
                self.drains.push(drain);
                Mode::Reject(status)
            }
            RequestFault::Replace(status) => Mode::Replace(status),
            RequestFault::Outage(outage) => {
                self.holds_error = true;
                let fail = if outage.kind.delivers_first() {
                    RequestFault::Replace
                } else {
                    RequestFault::Reject
                };
                return self.take(fail(GATEWAY_TIMEOUT), out);
            }
            RequestFault::Cut => self.start_cut(None),
            RequestFault::EndStream(events) => self.start_cut(Some(events)),
            RequestFault::Refuse(_) => unreachable!("only a store is offered its errors"),
            RequestFault::Duplicate => {
                self.backlog = Some(Vec::new());
                Mode::Duplicate
            }
        };
    }

    /// Keeps the request that starts with the client's next segment, in case its server dies.
    pub(super) fn keep_for_retry(&mut self) {
        self.mode = Mode::Keep;
        self.backlog = Some(Vec::new());
    }

    fn start_cut(&mut self, last_event: Option<u16>) -> Mode {
        (self.unfinished, self.cutter) = (None, Cutter::new(last_event));
        Mode::Cut
    }

    /// Answers a request that an outage has left waiting.
    pub(super) fn release(&mut self, out: &mut Output) {
        self.holds_error = false;
        if self.mode == Mode::Held {
            self.fail(GATEWAY_TIMEOUT, false, out);
            self.close_if_done(out);
        }
    }

    /// Handles a segment of the client.
    pub(super) fn receive_from_client(&mut self, signal: Signal, out: &mut Output) {
        if self.mode == Mode::Held
            && matches!(signal, Signal::Reset | Signal::Data { is_last: true, .. })
        {
            // The client has given up.
            self.mode = Mode::Failed;
        }
        let is_to_upstream = matches!(self.mode, Mode::Replace(_) | Mode::Duplicate);
        let is_forwarded =
            matches!(self.mode, Mode::Forward | Mode::Keep | Mode::Retry | Mode::Cut);
        let unfinished = self.unfinished.filter(|flow| !self.has_closed(*flow));
        // A server that has responded early still learns that its request was abandoned.
        let ends_to = if is_to_upstream { Some(self.upstream) } else { unfinished };
        match &signal {
            Signal::Data { bytes, is_last } => {
                let taken = self.read_requests(bytes);
                let sent = unfinished.zip(data(taken)).map(|(flow, taken)| flow.to_server(taken));
                let sent_bytes = sent.as_ref().map_or(0, |packet| packet.data().len());
                out.packets.extend(sent);
                if *is_last && (self.unfinished.take().is_some() || is_to_upstream) {
                    out.packets.extend(ends_to.map(|flow| flow.to_server(FIN)));
                }
                if !is_forwarded {
                    let unread = bytes.len() - if is_to_upstream { sent_bytes } else { 0 };
                    out.packets.extend(credit(unread).map(|credit| self.client.to_client(credit)));
                }
            }
            Signal::Reset => out.packets.extend(ends_to.map(|flow| flow.to_server(Signal::Reset))),
            _ if is_to_upstream => out.packets.push(self.upstream.to_server(signal.clone())),
            _ => {}
        }
        match &mut self.backlog {
            Some(backlog) if self.mode == Mode::Keep => {
                backlog.push(signal.clone());
                out.packets.push(self.upstream.to_server(signal));
            }
            Some(backlog) => backlog.push(signal),
            None if is_forwarded => out.packets.push(self.upstream.to_server(signal)),
            None => {}
        }
        if let Mode::Reject(status) = self.mode
            && (self.framer.has_pending() || self.unfinished.is_none())
        {
            self.fail(status, true, out);
        }
        self.close_if_done(out);
    }

    fn has_closed(&self, flow: Flow) -> bool {
        self.drains.iter().any(|drain| drain.flow == flow && !drain.is_open())
    }

    /// Follows the client's stream, and returns the part that belongs to the taken request.
    fn read_requests(&mut self, bytes: &Bytes) -> Bytes {
        let (mut rest, mut taken) = (&**bytes, 0);
        while !rest.is_empty() {
            self.framer.read_request(&mut rest);
            if self.unfinished.is_some() {
                taken = bytes.len() - rest.len();
                self.unfinished =
                    self.unfinished.filter(|_| !self.framer.requests.is_between_messages());
            }
        }
        bytes.slice(..taken)
    }

    /// Handles a segment of the server on `flow`. A duplicate would use the connection `spare`.
    pub(super) fn receive_from_server(
        &mut self,
        flow: Flow,
        signal: Signal,
        spare: Flow,
        out: &mut Output,
    ) {
        if let Some(drain) = self.drains.iter_mut().find(|drain| drain.flow == flow) {
            return drain.receive(&signal, &mut out.packets);
        }
        match signal {
            Signal::Reset if self.mode == Mode::Keep => self.retry(&signal, spare, out),
            Signal::Reset if self.reconnects_left > 0 => {
                self.reconnects_left -= 1;
                self.detach_server(&signal, out);
                self.upstream = spare;
                out.reopen = Some(spare.to_server(Signal::Open));
            }
            Signal::Accept if self.mode == Mode::Retry => {
                self.reconnects_left = 0;
                let signals = self.backlog.take().into_iter().flatten();
                let signals = std::iter::once(Signal::Confirm).chain(signals);
                out.packets.extend(signals.map(|signal| flow.to_server(signal)));
            }
            Signal::Data { bytes, is_last } if self.mode == Mode::Cut => {
                self.cut_response(&bytes, is_last, out);
            }
            Signal::Data { bytes, is_last } if self.mode != Mode::Forward => {
                self.await_head(bytes, is_last, spare, out);
            }
            signal => {
                if let Signal::Data { bytes, .. } = &signal {
                    self.read_responses(bytes);
                }
                out.packets.push(self.client.to_client(signal));
            }
        }
    }

    fn read_responses(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            self.framer.read_response(&mut bytes);
        }
    }

    /// Withholds the server's bytes until the head of its final response is complete.
    fn await_head(&mut self, mut bytes: Bytes, is_last: bool, spare: Flow, out: &mut Output) {
        out.packets.extend(credit(bytes.len()).map(|credit| self.upstream.to_server(credit)));
        while !bytes.is_empty() {
            let mut piece = bytes.clone();
            let mut rest = &*bytes;
            let is_for_client = matches!(self.mode, Mode::Keep | Mode::Retry);
            let read = if is_for_client {
                self.framer.read_response(&mut rest)
            } else {
                self.framer.read_discarded_response(&mut rest)
            };
            let is_final = read.is_final_head();
            let ends_head = is_final || matches!(read, Piece::Head(_));
            bytes = bytes.slice_ref(rest);
            if is_final && !is_for_client {
                self.withheld.clear();
                return self.discard_response(&Signal::Data { bytes, is_last }, spare, out);
            }
            if is_final {
                self.mode = Mode::Forward;
                self.backlog = None;
                self.read_responses(&std::mem::take(&mut bytes));
            }
            piece.truncate(piece.len() - bytes.len());
            self.withheld.push(piece);
            if ends_head {
                // The client has already received the first delivery's `100 Continue`.
                let pieces = self.withheld.drain(..).filter(|_| self.mode != Mode::Retry);
                out.packets
                    .extend(pieces.filter_map(data).map(|piece| self.client.to_client(piece)));
            }
        }
        if is_last && self.mode == Mode::Keep {
            self.retry(&FIN, spare, out);
        } else if is_last {
            out.packets.push(self.client.to_client(FIN));
        }
    }

    /// Starts the second delivery of a kept request, whose server's connection has had this `end`.
    fn retry(&mut self, end: &Signal, spare: Flow, out: &mut Output) {
        self.withheld.clear();
        self.reconnects_left = RECONNECTS_MAX;
        self.discard_response(end, spare, out);
    }

    fn cut_response(&mut self, bytes: &Bytes, mut is_last: bool, out: &mut Output) {
        let (mut rest, mut passed) = (&**bytes, Vec::new());
        let progress = self.cutter.pass(&mut self.framer, &mut rest, &mut passed);
        out.packets
            .extend(credit(bytes.len() - rest.len()).map(|credit| self.upstream.to_server(credit)));
        match progress {
            Progress::Passing => {}
            Progress::Complete => {
                self.mode = Mode::Forward;
                self.read_responses(rest);
                passed.extend(rest);
            }
            Progress::Cut => {
                self.detach_server(&Signal::Data { bytes: bytes.slice_ref(rest), is_last }, out);
                out.packets.push(self.client.to_client(Signal::Read(u32::MAX)));
                (self.mode, is_last) = (Mode::Closed, true);
            }
        }
        // A trace recognises the arrival of a message by its buffer.
        let bytes = if passed == *bytes { bytes.clone() } else { passed.into() };
        if is_last || !bytes.is_empty() {
            out.packets.push(self.client.to_client(Signal::Data { bytes, is_last }));
        }
    }

    /// Discards the server's response from `rest` on.
    fn detach_server(&mut self, rest: &Signal, out: &mut Output) {
        let mut drain = Drain::new(self.upstream, std::mem::take(&mut self.framer.responses));
        drain.receive(rest, &mut out.packets);
        out.abort = drain.is_open().then(|| self.upstream.to_server(Signal::Reset));
        self.drains.push(drain);
    }

    /// Detaches the server's connection after the head of its response. `rest` followed that head.
    fn discard_response(&mut self, rest: &Signal, spare: Flow, out: &mut Output) {
        self.detach_server(rest, out);
        if let Mode::Replace(status) = self.mode {
            self.fail(status, false, out);
            // The server's window updates no longer reach the client.
            out.packets.push(self.client.to_client(Signal::Read(u32::MAX)));
            self.close_if_done(out);
        } else {
            (self.upstream, self.mode) = (spare, Mode::Retry);
            out.packets.push(spare.to_server(Signal::Open));
        }
    }

    fn fail(&mut self, status: u16, has_retry_after: bool, out: &mut Output) {
        if self.holds_error {
            self.mode = Mode::Held;
            return;
        }
        let bytes = self.framer.error_response(status, has_retry_after);
        out.packets.push(self.client.to_client(Signal::Data { bytes, is_last: false }));
        self.mode = Mode::Failed;
    }

    fn close_if_done(&mut self, out: &mut Output) {
        if self.mode == Mode::Failed
            && (self.unfinished.is_none() || self.framer.requests.has_finished())
        {
            self.mode = Mode::Closed;
            out.packets.push(self.client.to_client(FIN));
        }
    }
}
