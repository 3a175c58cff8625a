//! Connections that a NAT or load balancer has forgotten.
//!
//! It resets an end that writes to such a connection, and sends nothing to the other one.

use std::collections::BTreeMap;

use super::flow::Flow;
use crate::kernel::packet::{Packet, Segment, Signal};

/// The protocol is unknown, so a request ends with the peer's first data or with a pause of this length.
const REQUEST_GAP_NS: u64 = 100_000_000;

#[derive(Default)]
pub(super) struct Nat(BTreeMap<Flow, Entry>);

struct Entry {
    /// The hosts of the client and the server.
    hosts: (usize, usize),
    /// The last request that passes, while it may continue.
    request: Option<Request>,
}

struct Request {
    is_from_client: bool,
    until_ns: u64,
}

/// The treatment of a segment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Pass,
    Drop,
    Reset,
}

impl Nat {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains(&self, flow: Flow) -> bool {
        self.0.contains_key(&flow)
    }

    pub(super) fn forget(&mut self, flow: Flow, hosts: (usize, usize)) {
        self.0.insert(flow, Entry { hosts, request: None });
    }

    /// Forgets a connection after the request that starts with `segment`.
    pub(super) fn forget_after(&mut self, flow: Flow, hosts: (usize, usize), segment: &Segment) {
        let request = Request { is_from_client: segment.is_from_opener, until_ns: u64::MAX };
        self.0.insert(flow, Entry { hosts, request: Some(request) });
    }

    pub(super) fn judge(&mut self, now_ns: u64, flow: Flow, segment: &Segment) -> Verdict {
        let Some(entry) = self.0.get_mut(&flow) else { return Verdict::Pass };
        let is_write = matches!(segment.signal, Signal::Data { .. });
        entry.request.take_if(|request| {
            now_ns > request.until_ns
                || is_write && segment.is_from_opener != request.is_from_client
        });
        if let Some(request) = &mut entry.request {
            request.until_ns = now_ns.saturating_add(REQUEST_GAP_NS);
            return Verdict::Pass;
        }
        if is_write { Verdict::Reset } else { Verdict::Drop }
    }

    /// A segment of each end of each forgotten connection, with the host of that end.
    pub(super) fn ends(&self) -> impl Iterator<Item = (usize, Packet)> {
        self.0.iter().flat_map(|(flow, Entry { hosts: (client, server), .. })| {
            [(*client, flow.to_server(Signal::Read(0))), (*server, flow.to_client(Signal::Read(0)))]
        })
    }
}
