//! A run's recorded events and faults, and its digest.

use std::sync::Arc;

use serde::Serialize;
use sha2::{Digest as _, Sha256};

use super::receipt_site::ReceiptSites;
use super::trace::{Moment, Traced, TracedContent};
use crate::evidence::{Evidence, Unsaid};
use crate::fault::Fault;
use crate::kernel::packet::{Packet, Payload, Segment, Signal};

/// An event, with its host and time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Record {
    /// The simulated time, in nanoseconds since the start of the run.
    pub at_ns: u64,
    /// The index among the run's records.
    pub sequence: u64,
    /// The emitting host.
    pub host: Arc<str>,
    /// The event.
    pub event: Evidence,
    /// The fields missing from a built-in event that was logged through `tracing`.
    #[serde(skip)]
    pub unsaid: Option<Arc<Unsaid>>,
}

/// An injected fault.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct FiredFault {
    /// The simulated time, in nanoseconds since the start of the run.
    pub at_ns: u64,
    /// The number of events before it.
    pub after_events: u64,
    /// The index in the plan, or `None` if code on a host [injected it](super::by_hand()).
    pub plan_index: Option<usize>,
    /// The fault.
    pub fault: Fault,
}

/// Everything that a run has recorded so far.
pub(super) struct History {
    pub(super) records: Vec<Record>,
    pub(super) fired: Vec<FiredFault>,
    pub(super) digest: RunDigest,
    pub(super) packets: u64,
    /// Whether any host has evaluated an assertion.
    pub(super) has_assertion: bool,
    pub(super) receipt_sites: ReceiptSites,
}

impl History {
    pub(super) fn new() -> Self {
        // Enough for most runs. Records are costly to move.
        let (records, digest) = (Vec::with_capacity(128), RunDigest::new());
        Self {
            records,
            fired: Vec::new(),
            digest,
            packets: 0,
            has_assertion: false,
            receipt_sites: ReceiptSites::default(),
        }
    }
}

/// SHA-256 over all events, faults and packets, with their times. The input is binary, so a
/// formatting change cannot alter it.
#[derive(Clone)]
pub(super) struct RunDigest {
    hash: Sha256,
    buffer: Vec<u8>,
    trace: Option<Vec<Traced>>,
}

impl RunDigest {
    /// The hash is fed in pieces of about this size.
    const FULL: usize = 4096;

    fn new() -> Self {
        Self { hash: Sha256::new(), buffer: Vec::with_capacity(2 * Self::FULL), trace: None }
    }

    /// Returns the event's serialized size.
    pub(super) fn event(&mut self, host: usize, record: &Record) -> usize {
        self.head(b'e', record.at_ns, host, 0);
        let before = self.buffer.len();
        record.event.write(&mut self.buffer);
        let written = self.buffer.len() - before;
        self.trace(record.at_ns, Some(host), || TracedContent::Event(record.event.clone()));
        self.flush_if_full();
        written
    }

    pub(super) fn fault(&mut self, host: Option<usize>, fired: &FiredFault) {
        self.head(b'f', fired.at_ns, fired.plan_index.unwrap_or(usize::MAX), 0);
        self.trace(fired.at_ns, host, || TracedContent::Fault(fired.fault.clone()));
        self.flush_if_full();
    }

    pub(super) fn packet(&mut self, at_ns: u64, from: usize, to: usize, packet: &Packet) {
        self.head(b'p', at_ns, from, to);
        match &packet.payload {
            Payload::Datagram(_) => self.buffer.push(b'd'),
            Payload::Unreachable => self.buffer.push(b'u'),
            Payload::Segment(Segment { connection, is_from_opener, signal }) => {
                let (kind, detail) = match signal {
                    Signal::Open => (b'o', 0),
                    Signal::Accept => (b'a', 0),
                    Signal::Confirm => (b'c', 0),
                    Signal::Data { is_last, .. } => (b's', u32::from(*is_last)),
                    Signal::Read(bytes) => (b'w', *bytes),
                    Signal::Reset => (b'r', 0),
                    Signal::NoRoute => (b'n', 0),
                    Signal::NoAnswer => (b't', 0),
                };
                self.buffer.extend_from_slice(&[kind, u8::from(*is_from_opener)]);
                self.buffer.extend_from_slice(&connection.to_le_bytes());
                self.buffer.extend_from_slice(&detail.to_le_bytes());
            }
        }
        let payload = packet.data();
        self.buffer.extend_from_slice(&(payload.len() as u64).to_le_bytes());
        self.buffer.extend_from_slice(payload);
        self.flush_if_full();
        self.trace(at_ns, Some(from), || TracedContent::Packet { to, packet: packet.clone() });
    }

    pub(super) fn record_trace(&mut self) {
        self.trace.get_or_insert_default();
    }

    pub(super) fn trace_of(&self, name: impl Fn(usize) -> Arc<str>) -> Vec<Moment> {
        self.trace.iter().flatten().map(|traced| traced.moment(&name)).collect()
    }

    fn trace(&mut self, at_ns: u64, host: Option<usize>, what: impl FnOnce() -> TracedContent) {
        if let Some(trace) = &mut self.trace {
            trace.push(Traced { at_ns, host, what: what() });
        }
    }

    pub(super) fn value(&self) -> [u8; 32] {
        self.hash.clone().chain_update(&self.buffer).finalize().into()
    }

    fn head(&mut self, tag: u8, at_ns: u64, a: usize, b: usize) {
        self.buffer.push(tag);
        for number in [at_ns, a as u64, b as u64] {
            self.buffer.extend_from_slice(&number.to_le_bytes());
        }
    }

    fn flush_if_full(&mut self) {
        if self.buffer.len() >= Self::FULL {
            self.hash.update(&self.buffer);
            self.buffer.clear();
        }
    }
}
