//! The network's side of TCP retransmission: which data is acknowledged, and which probes arrive.

use crate::kernel::packet::{Packet, Signal};
use crate::kernel::socket::{Expiry, SocketId};
use crate::world::engine::{Core, ScheduledEvent};
use crate::world::proxy::Probe;

/// The interval at which the timers of a suspended machine check whether it has resumed.
const SUSPENDED_RETRY_NS: u64 = 1_000_000_000;

impl Core {
    /// Tells the sender of a data segment whether the receiver can acknowledge it now.
    pub(in crate::world) fn acknowledge(&mut self, (from, to): (usize, usize), packet: &Packet) {
        if packet.is_stream_data() {
            let is_acknowledged = self.is_reachable(from, to);
            self.sockets(from).note_acknowledgement(packet, is_acknowledged);
            self.schedule_socket_timers(from);
        }
    }

    fn is_reachable(&self, from: usize, to: usize) -> bool {
        self.hosts[to].has_power()
            && !self.network.is_cut(from, to)
            && !self.network.is_cut(to, from)
    }

    pub(super) fn schedule_socket_timers(&mut self, host: usize) {
        while let Some((at_ns, socket)) = self.hosts[host].sockets.next_timer() {
            self.queue.push(at_ns, ScheduledEvent::SocketTimer { host, socket });
        }
    }

    pub(in crate::world) fn socket_timer(&mut self, host: usize, socket: SocketId) {
        let Some(probe) = self.sockets(host).due_probe(socket) else { return };
        if self.hosts[host].suspended_from.is_some() {
            let at_ns = self.now_ns.saturating_add(SUSPENDED_RETRY_NS);
            return self.queue.push(at_ns, ScheduledEvent::SocketTimer { host, socket });
        }
        for peer in self.network.targets(host, &probe).filter(|peer| *peer != host) {
            self.network.link(host, peer).packet_count += 1;
        }
        let peer = self.network.targets(host, &probe).find(|peer| self.is_reachable(host, *peer));
        match (self.sockets(host).fire_timer(socket, peer.is_some()), peer) {
            (Expiry::Probe, Some(peer)) => self.answer_probe((host, peer), &probe),
            (Expiry::Abort, _) => self.drop_unsent_data(host, &probe),
            _ => {}
        }
        self.wake_for_sockets(host);
    }

    /// A peer or NAT that no longer knows the connection resets it.
    fn answer_probe(&mut self, (from, to): (usize, usize), probe: &Packet) {
        let Some(reset) = probe.refusal(Signal::Reset) else { return };
        let forwarded = match self.network.proxies.probe(self.now_ns, probe) {
            Probe::Forwarded(forwarded) => forwarded,
            Probe::Answered => return,
            Probe::Reset => return self.transmit((to, from), reset),
        };
        let Some(reply) = forwarded.refusal(Signal::Reset) else { return };
        let peer = &self.hosts[to];
        // A socket can be gone while a freeze still holds its last data.
        let mut frozen =
            peer.partial_freezes.iter().flat_map(|freeze| &freeze.outbox).chain(&peer.outbox);
        if peer.sockets.sender_of(&reply).is_none()
            && !frozen.any(|(_, held)| has_same_ends(held, &reply))
        {
            self.transmit((to, from), reset);
        }
    }

    /// Drops all data that a timed-out connection has yet to send, so that its stream has no gap.
    fn drop_unsent_data(&mut self, host: usize, segment: &Packet) {
        self.network.drop_retransmissions(host, |held| has_same_ends(held, segment));
        let is_kept = |(_, held): &(usize, Packet)| !has_same_ends(held, segment);
        self.hosts[host].outbox.retain(is_kept);
        for freeze in &mut self.hosts[host].partial_freezes {
            freeze.outbox.retain(is_kept);
        }
    }

    /// Drops the data that a host would have retransmitted, had it kept its power.
    ///
    /// Held handshakes, resets and window updates still arrive. They stand in for the responses that
    /// the peer's own retransmissions would get after the reboot.
    pub(in crate::world) fn stop_retransmitting(&mut self, host: usize) {
        self.network.drop_retransmissions(host, |_| true);
    }
}

fn has_same_ends(one: &Packet, other: &Packet) -> bool {
    (one.source, one.target) == (other.source, other.target)
}
