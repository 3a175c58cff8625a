//! Request faults on single streams of an HTTP/2 connection.
//!
//! Streams share their header compression and a flow-control window, so frames cannot simply be dropped. From
//! its first fault on, the proxy sends all headers uncompressed, and refunds the data that it discards.

mod outbox;
mod retry;
mod taken;

use std::collections::BTreeMap;

use self::taken::{CANCEL, Outboxes, Taken};
use super::framing::{self, Kind, Malformed, Reader, Unit};
use crate::codec::{Side, StreamId};
use crate::fault::RequestFault;
use crate::interceptor::{Intercepted, Interceptor};

#[derive(Default)]
pub(super) struct StreamProxy {
    client: Inbound,
    server: Inbound,
    out: Outboxes,
    taken: BTreeMap<u32, Taken>,
    last_stream: u32,
    client_window_bytes: Option<u32>,
    /// Whether a peer has sent something unreadable, after which everything passes unchanged.
    is_lost: bool,
}

/// The bytes of one peer.
#[derive(Default)]
struct Inbound {
    reader: Reader,
    /// How much of the current unit has passed, if that unit precedes all of the proxy's own frames. This
    /// applies to a peer's first unit, and to one that was incomplete at the first fault.
    passed_bytes: Option<usize>,
    /// What the other peer is about to receive.
    output: Vec<u8>,
}

impl Interceptor for StreamProxy {
    fn next_request(&self, bytes: &[u8]) -> Option<StreamId> {
        self.client
            .reader
            .peek_new_stream(bytes, self.last_stream)
            .filter(|_| !self.is_lost)
            .map(Into::into)
    }

    fn take(&mut self, stream: StreamId, fault: RequestFault) {
        let stream = narrow(stream);
        self.taken.insert(stream, Taken::new(stream, fault, self.client_window_bytes));
    }

    fn feed(&mut self, from: Side, mut bytes: &[u8]) {
        while !(self.is_lost || bytes.is_empty()) {
            let is_passive = self.taken.is_empty();
            let inbound = self.inbound(from);
            match inbound.reader.read(&mut bytes) {
                Ok(Some(unit)) => {
                    let passed_bytes = inbound.passed_bytes.take().or(is_passive.then_some(0));
                    inbound.output.extend(&unit.raw[passed_bytes.unwrap_or(unit.raw.len())..]);
                    self.observe(from, &unit, passed_bytes.is_some());
                    match (passed_bytes, from) {
                        (Some(_), _) => {}
                        (None, Side::Client) => self.receive_from_client(unit),
                        (None, Side::Server) => self.receive_from_server(unit),
                    }
                }
                Ok(None) if is_passive => inbound.pass_buffered(),
                Ok(None) => {}
                Err(Malformed) => {
                    self.is_lost = true;
                    self.client.flush(&mut self.out.server);
                    self.server.flush(&mut self.out.client);
                    self.client.pass_buffered();
                    self.server.pass_buffered();
                }
            }
        }
        self.inbound(from).output.extend(bytes);
    }

    fn feed_retry(&mut self, stream: StreamId, bytes: &[u8], is_last: bool) {
        let Some(taken) = self.taken.get_mut(&narrow(stream)) else { return };
        taken.receive_from_retry(bytes, &mut self.out);
        if is_last {
            taken.lose_retry(&mut self.out);
        }
    }

    fn cancel(&mut self, stream: StreamId) {
        let stream = narrow(stream);
        if self.taken.get_mut(&stream).is_some_and(|taken| std::mem::take(&mut taken.is_draining)) {
            self.out.server.push(framing::reset(stream, CANCEL));
        }
    }

    fn release(&mut self) {
        for taken in self.taken.values_mut() {
            taken.release(&mut self.out);
        }
    }

    fn flush(&mut self) -> Intercepted {
        self.client.flush(&mut self.out.server);
        self.server.flush(&mut self.out.client);
        let draining = self.taken.iter().filter(|(_, taken)| taken.is_draining);
        let discarding = draining.map(|(stream, _)| (*stream).into()).collect();
        let retries = self.taken.iter_mut().filter(|(_, taken)| taken.is_retrying());
        Intercepted {
            to: [&mut self.server.output, &mut self.client.output].map(std::mem::take),
            discarding,
            to_retries: retries
                .filter_map(|(stream, taken)| {
                    Some(((*stream).into(), taken.retry.as_mut()?.flush()))
                })
                .collect(),
            ..Intercepted::default()
        }
    }
}

/// HTTP/2's ids have 31 bits, so a larger one names no stream.
fn narrow(stream: StreamId) -> u32 {
    stream.try_into().unwrap_or(u32::MAX)
}

impl StreamProxy {
    pub(super) fn new() -> Self {
        let inbound = |reader| Inbound { reader, passed_bytes: Some(0), output: Vec::new() };
        Self {
            client: inbound(Reader::of_client()),
            server: inbound(Reader::default()),
            ..Self::default()
        }
    }

    fn inbound(&mut self, from: Side) -> &mut Inbound {
        match from {
            Side::Client => &mut self.client,
            Side::Server => &mut self.server,
        }
    }

    /// Follows the state of the connection, whether or not the unit has passed unchanged.
    fn observe(&mut self, from: Side, unit: &Unit, has_passed: bool) {
        let (sender, recipient) = match from {
            Side::Client => (&mut self.out.client, &mut self.out.server),
            Side::Server => (&mut self.out.server, &mut self.out.client),
        };
        match unit.kind {
            Kind::Data(_) if has_passed => recipient.window_bytes -= unit.window_bytes(),
            Kind::WindowUpdate { bytes } if unit.stream == 0 => {
                sender.window_bytes += i64::from(bytes);
            }
            Kind::Headers(_) if from == Side::Client => {
                self.last_stream = self.last_stream.max(unit.stream);
            }
            _ => {}
        }
        if let (Side::Client, Some(bytes)) = (from, retry::initial_window_bytes(unit)) {
            self.client_window_bytes = Some(bytes);
            for retry in self.taken.values_mut().filter_map(|taken| taken.retry.as_mut()) {
                retry.set_client_window(bytes);
            }
        }
    }

    fn receive_from_client(&mut self, unit: Unit) {
        match (self.taken.get_mut(&unit.stream), &unit.kind) {
            (Some(taken), _) => taken.receive_from_client(unit, &mut self.out),
            (None, &Kind::WindowUpdate { bytes }) if unit.stream == 0 => {
                let repaid = self.out.borrowed_bytes.min(bytes.into());
                self.out.borrowed_bytes -= repaid;
                self.out.server.push(framing::window_update(0, i64::from(bytes) - repaid));
            }
            (None, _) => self.out.forward_to_server(unit),
        }
    }

    fn receive_from_server(&mut self, unit: Unit) {
        match (self.taken.get_mut(&unit.stream), &unit.kind) {
            (Some(_), &Kind::Promise { promised, .. }) => {
                self.out.server.push(framing::reset(promised, CANCEL));
                self.taken.insert(promised, Taken::default());
            }
            (Some(taken), _) => taken.receive_from_server(unit, &mut self.out),
            (None, _) => self.out.forward_to_client(unit),
        }
    }
}

impl Inbound {
    fn pass_buffered(&mut self) {
        let buffered = self.reader.buffered();
        self.output.extend(&buffered[self.passed_bytes.replace(buffered.len()).unwrap_or(0)..]);
    }

    fn flush(&mut self, outbox: &mut outbox::Outbox) {
        if self.passed_bytes.is_none() {
            outbox.flush(i64::MAX, &mut self.output);
        }
    }
}
