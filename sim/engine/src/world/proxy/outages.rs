//! The outages in effect, which give a fault to each attempt of a request.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use holdover_wire::{
    Attempt, Outage, OutageKind, RequestFault, RequestPart, RequestReader, Retries,
};

use super::flow::Flow;
use crate::kernel::packet::{Packet, Signal};

/// A client and a server.
type Link = (usize, usize);

#[derive(Default)]
pub(in crate::world) struct Outages {
    /// The connections of each link with a planned outage.
    readers: BTreeMap<Link, BTreeMap<Flow, RequestReader>>,
    /// The client's segment that is passing, and the parts of requests in it.
    segment: Option<(Flow, Vec<RequestPart>)>,
    /// By the id of their active fault.
    active: BTreeMap<u64, Active>,
    over: BTreeSet<u64>,
}

struct Active {
    link: Link,
    outage: Outage,
    retries: Retries,
    /// The connection of each failed attempt.
    failed: Vec<Flow>,
}

impl Active {
    fn is_spent(&self) -> bool {
        self.failed.len() >= usize::from(self.outage.attempts)
    }

    /// The address of the first attempt, if there has been one, or else that of `flow`.
    fn server(&self, flow: Flow) -> SocketAddr {
        self.failed.first().unwrap_or(&flow).server
    }
}

impl Outages {
    pub(in crate::world) fn watch(&mut self, link: Link) {
        self.readers.entry(link).or_default();
    }

    pub(in crate::world) fn begin(&mut self, id: u64, link: Link, outage: Outage) {
        let active = Active { link, outage, retries: Retries::default(), failed: Vec::new() };
        self.active.insert(id, active);
    }

    /// Returns the link of an outage, and the connections on which an attempt may still wait.
    pub(super) fn end(&mut self, id: u64) -> Option<(Link, Vec<Flow>)> {
        self.active.remove(&id).map(|active| (active.link, active.failed))
    }

    /// Whether an outage is in effect, and has yet to fail an attempt.
    pub(in crate::world) fn is_unused(&self, id: u64) -> bool {
        self.active.get(&id).is_some_and(|active| active.failed.is_empty())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty()
    }

    /// Reads a packet before the relays do. Returns whether it is refused.
    pub(in crate::world) fn start_packet(&mut self, link: Link, packet: &Packet) -> bool {
        let Some(readers) = self.readers.get_mut(&link) else { return false };
        let Some((flow, segment)) = Flow::of(packet).filter(|(_, one)| one.is_from_opener) else {
            return false;
        };
        self.segment = Some((flow, readers.entry(flow).or_default().read(packet.data())));
        (packet.has_data() || matches!(segment.signal, Signal::Open)) && self.refuses(link, flow)
    }

    fn refuses(&mut self, link: Link, flow: Flow) -> bool {
        let Some((id, active)) = self.active.iter_mut().find(|(_, active)| {
            (active.link, active.outage.kind) == (link, OutageKind::Refusals)
                && active.server(flow).port() == flow.server.port()
        }) else {
            return false;
        };
        // One attempt may send several segments, and try each address of the server.
        if active.server(flow) == flow.server && !active.failed.contains(&flow) {
            if active.is_spent() {
                self.over.insert(*id);
                return false;
            }
            active.failed.push(flow);
        }
        true
    }

    /// The fault of the HTTP request that starts in the current packet, if an outage takes it.
    pub(super) fn take(&mut self, link: Link) -> Option<RequestFault> {
        let (flow, parts) = self.segment.as_ref()?;
        self.active.iter_mut().filter(|(_, active)| active.link == link).find_map(|(id, active)| {
            let fault = RequestFault::of_attempt(active.outage, active.failed.is_empty())?;
            if active.outage.kind == OutageKind::Silence && active.is_spent() {
                return None;
            }
            match active.retries.start(parts) {
                Attempt::Unrelated => None,
                Attempt::Same if !active.is_spent() => {
                    active.failed.push(*flow);
                    Some(fault)
                }
                Attempt::Same | Attempt::MovedOn => {
                    self.over.insert(*id);
                    None
                }
            }
        })
    }

    /// Returns the ids of the outages that the current packet has ended.
    pub(in crate::world) fn finish_packet(&mut self) -> Option<BTreeSet<u64>> {
        let (flow, parts) = self.segment.take()?;
        for active in self.active.values_mut().filter(|active| active.failed.last() == Some(&flow))
        {
            active.retries.record(&parts);
        }
        Some(std::mem::take(&mut self.over))
    }
}
