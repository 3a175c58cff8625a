//! The record of which source line wrote each packet, and of the faults that have been located.
//!
//! A packet may leave when its writer has already run on, and a response always does. So lines are
//! noted at each write.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::{IpAddr, SocketAddr};

use super::line::{FaultLocation, FrozenPart, SourceLine};
use crate::kernel::packet::Packet;

#[derive(Default)]
pub(in crate::world::guest) struct Locator {
    pub(super) locations: Vec<FaultLocation>,
    /// The index of each fault whose program has yet to be examined, and its host.
    pub(super) pending: Vec<(usize, usize, Option<FrozenPart>)>,
    /// The origin of the packet that left last.
    pub(super) packet: Option<PacketOrigin>,
    /// The time, the sender's address and the line of each write to a built-in host.
    pub(super) built_in_writes: Vec<(u64, SocketAddr, Option<SourceLine>)>,
    /// The hosts whose programs tell their own lines, and those that would have had lines if they did.
    pub(super) instrumented: BTreeSet<String>,
    pub(super) uninstrumented: BTreeSet<String>,
    flows: BTreeMap<FlowId, Flow>,
}

/// The hosts of a packet, each with its line.
#[derive(Clone)]
pub(super) struct PacketOrigin {
    pub(super) sender: (usize, Option<SourceLine>),
    /// The sender of a request, or the receiver of a response with the line of its request.
    pub(super) client: (usize, Option<SourceLine>),
}

/// A host, its port, and the peer. A datagram socket may not have an address of its own.
type FlowId = (usize, u16, IpAddr, u16);

/// One direction of a connection.
#[derive(Default)]
struct Flow {
    /// The length and line of each write that has not left yet.
    unsent: VecDeque<(usize, Option<SourceLine>)>,
    /// The line of the latest packets in a row. `None` if they differ, because a response could
    /// then belong to any of them.
    request: Option<SourceLine>,
    is_unanswered: bool,
}

fn flow_id(host: usize, own: SocketAddr, peer: SocketAddr) -> FlowId {
    (host, own.port(), peer.ip().to_canonical(), peer.port())
}

impl Locator {
    pub(super) fn note_write(
        &mut self,
        host: usize,
        (own, peer): (SocketAddr, SocketAddr),
        length: usize,
        line: Option<SourceLine>,
    ) {
        self.flows.entry(flow_id(host, own, peer)).or_default().unsent.push_back((length, line));
    }

    pub(super) fn note_packet(&mut self, (from, to): (usize, usize), packet: &Packet) {
        let flow = self.flows.get_mut(&flow_id(from, packet.source, packet.target));
        let sender = (from, flow.and_then(|flow| flow.send(packet.data().len())));
        let reverse = self.flows.get_mut(&flow_id(to, packet.target, packet.source));
        let request = reverse.and_then(|flow| {
            flow.is_unanswered = false;
            flow.request.clone()
        });
        let is_response = packet.is_stream_data() && !packet.is_from_opener();
        let client = if is_response { (to, request) } else { sender.clone() };
        self.packet = Some(PacketOrigin { sender, client });
    }

    /// Forgets the writes of a process that has ended. Its successor may use the same ports.
    pub(super) fn forget(&mut self, host: usize) {
        self.flows.retain(|(owner, ..), _| *owner != host);
    }
}

impl Flow {
    /// Returns the line that wrote the first of the next `length` bytes.
    fn send(&mut self, mut length: usize) -> Option<SourceLine> {
        let line = self.unsent.front().and_then(|(_, line)| line.clone());
        if !std::mem::replace(&mut self.is_unanswered, true) {
            self.request.clone_from(&line);
        }
        while length > 0
            && let Some((left, writer)) = self.unsent.front_mut()
        {
            self.request.take_if(|request| writer.as_ref() != Some(request));
            let taken = length.min(*left);
            (length, *left) = (length - taken, *left - taken);
            if *left == 0 {
                self.unsent.pop_front();
            }
        }
        line
    }
}
