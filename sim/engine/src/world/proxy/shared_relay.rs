//! One client connection through a proxy that keeps it open for other requests, as in HTTP/2 or to a store.
//!
//! The protocol's [`Interceptor`] decides what to send. This turns its bytes into segments.

use std::collections::BTreeMap;

use bytes::Bytes;
use holdover_wire::{Interceptor, RequestFault, Side, StreamId};

use super::drain::DRAIN_NS;
use super::flow::{FIN, Flow, credit, data};
use crate::kernel::packet::{Packet, Signal};

pub(super) struct SharedRelay {
    client: Flow,
    interceptor: Box<dyn Interceptor>,
    retries: BTreeMap<StreamId, Retry>,
    /// When each discarded response is cancelled, with the connection's next segment.
    deadlines_ns: BTreeMap<StreamId, u64>,
    /// Whether the bytes for each side have ended.
    is_closed_to: [bool; 2],
    /// Whether the proxy itself has closed the connection.
    has_closed: bool,
    /// The [armed](Self::arm) faults that the latest segment has used up.
    pub(super) taken: Vec<RequestFault>,
}

/// The proxy's own connection for the second delivery of a request, or for a question about one.
struct Retry {
    flow: Flow,
    is_accepted: bool,
    backlog: Vec<u8>,
}

impl SharedRelay {
    pub(super) fn new(client: Flow, interceptor: Box<dyn Interceptor>) -> Self {
        let (retries, deadlines_ns, taken) = Default::default();
        Self {
            client,
            interceptor,
            retries,
            deadlines_ns,
            is_closed_to: [false; 2],
            has_closed: false,
            taken,
        }
    }

    /// See [`Interceptor::arm`] and [`Interceptor::aim`].
    pub(super) fn arm(&mut self, faults: &[RequestFault], aimed: &[RequestFault]) {
        self.interceptor.arm(faults);
        self.interceptor.aim(aimed);
    }

    /// If these bytes of the client start a request, applies the fault that `armed` may give.
    pub(super) fn offer(&mut self, bytes: &[u8], armed: impl FnOnce() -> Option<RequestFault>) {
        if let Some(stream) = self.interceptor.next_request(bytes)
            && let Some(fault) = armed()
        {
            self.interceptor.take(stream, fault);
        }
    }

    /// Returns the packets that replace a segment on `flow`. `open` gives an unused connection.
    pub(super) fn receive(
        &mut self,
        now_ns: u64,
        (flow, from): (Flow, Side),
        signal: &Signal,
        open: impl FnMut() -> Flow,
    ) -> Vec<Packet> {
        if self.has_closed {
            // As a closed socket does, so that a writer neither blocks nor waits for a response.
            let has_data = matches!(signal, Signal::Data { bytes, .. } if !bytes.is_empty());
            return Vec::from_iter(has_data.then(|| self.packet(from, Signal::Reset)));
        }
        let mut out = Vec::new();
        for (stream, _) in self.deadlines_ns.iter().filter(|(_, at_ns)| **at_ns <= now_ns) {
            self.interceptor.cancel(*stream);
        }
        if flow != self.client {
            self.receive_on_retry(flow, signal, &mut out);
        } else if let Signal::Data { bytes, .. } = signal {
            self.interceptor.feed(from, bytes);
        }
        let mut output = self.interceptor.flush();
        (self.taken, self.has_closed) = (output.taken, output.is_closed);
        if flow == self.client {
            self.forward(from, signal, &mut output.to, &mut out);
        }
        for to in [Side::Client, Side::Server].into_iter().filter(|to| !self.is_closed_to[*to]) {
            let bytes = std::mem::take(&mut output.to[to]);
            out.extend(data(bytes.into()).map(|signal| self.packet(to, signal)));
            out.extend(self.has_closed.then(|| self.packet(to, FIN)));
        }
        for stream in output.discarding {
            self.deadlines_ns.entry(stream).or_insert(now_ns.saturating_add(DRAIN_NS));
        }
        if self.is_closed_to[Side::Server] {
            output.to_retries.clear();
        }
        self.update_retries(output.to_retries, open, &mut out);
        out
    }

    /// See [`Interceptor::release`].
    pub(super) fn release(&mut self) -> Option<Packet> {
        self.interceptor.release();
        let [to_client, _] = self.interceptor.flush().to;
        let signal = data(to_client.into()).filter(|_| !self.is_closed_to[Side::Client])?;
        Some(self.client.to_client(signal))
    }

    fn packet(&self, to: Side, signal: Signal) -> Packet {
        match to {
            Side::Client => self.client.to_client(signal),
            Side::Server => self.client.to_server(signal),
        }
    }

    /// Passes on a segment, with the `rewritten` bytes for its recipient in place of its own.
    fn forward(
        &mut self,
        from: Side,
        signal: &Signal,
        rewritten: &mut [Vec<u8>; 2],
        out: &mut Vec<Packet>,
    ) {
        let to = if from == Side::Client { Side::Server } else { Side::Client };
        let &Signal::Data { bytes: ref original, is_last } = signal else {
            if matches!(signal, Signal::Reset) {
                self.is_closed_to = [true; 2];
            }
            return out.push(self.packet(to, signal.clone()));
        };
        let bytes = std::mem::take(&mut rewritten[to]);
        // A trace recognises the arrival of a message by its buffer.
        let bytes = if bytes == *original { original.clone() } else { Bytes::from(bytes) };
        let unsent = credit(original.len().saturating_sub(bytes.len()));
        if is_last || !bytes.is_empty() {
            out.push(self.packet(to, Signal::Data { bytes, is_last }));
        }
        out.extend(unsent.map(|credit| self.packet(from, credit)));
        self.is_closed_to[to] |= is_last;
    }

    fn receive_on_retry(&mut self, flow: Flow, signal: &Signal, out: &mut Vec<Packet>) {
        let Some((stream, retry)) = self.retries.iter_mut().find(|(_, retry)| retry.flow == flow)
        else {
            // The client has given up while this connection was being opened.
            return out
                .extend(matches!(signal, Signal::Accept).then(|| flow.to_server(Signal::Reset)));
        };
        match signal {
            Signal::Accept => {
                retry.is_accepted = true;
                out.push(flow.to_server(Signal::Confirm));
            }
            Signal::Data { bytes, is_last } => {
                out.extend(credit(bytes.len()).map(|credit| flow.to_server(credit)));
                self.interceptor.feed_retry(*stream, bytes, *is_last);
            }
            Signal::Reset | Signal::NoRoute | Signal::NoAnswer => {
                retry.is_accepted = false;
                self.interceptor.feed_retry(*stream, &[], true);
            }
            Signal::Open | Signal::Confirm | Signal::Read(_) => {}
        }
    }

    /// Opens and feeds the connections that are `wanted`, and closes the others.
    fn update_retries(
        &mut self,
        wanted: BTreeMap<StreamId, Vec<u8>>,
        mut open: impl FnMut() -> Flow,
        out: &mut Vec<Packet>,
    ) {
        self.retries.retain(|stream, retry| {
            let is_wanted = wanted.contains_key(stream);
            out.extend((retry.is_accepted && !is_wanted).then(|| retry.flow.to_server(FIN)));
            is_wanted
        });
        for (stream, bytes) in wanted {
            let retry = self.retries.entry(stream).or_insert_with(|| {
                let flow = open();
                out.push(flow.to_server(Signal::Open));
                Retry { flow, is_accepted: false, backlog: Vec::new() }
            });
            retry.backlog.extend(bytes);
            if retry.is_accepted {
                let bytes = std::mem::take(&mut retry.backlog);
                out.extend(data(bytes.into()).map(|signal| retry.flow.to_server(signal)));
            }
        }
    }
}
