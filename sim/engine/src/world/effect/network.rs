//! Partitions, connection resets, and the end of link delays.

use super::{Core, ScheduledEvent};
use crate::fault::Cut;
use crate::kernel::packet::{Packet, Payload, Segment, Signal};
use crate::world::link::Link;

impl Core {
    pub(super) fn link_between(&mut self, from: &str, to: &str) -> &mut Link {
        let (from, to) = (self.host_of(from), self.host_of(to));
        self.network.link(from, to)
    }

    /// Cuts one direction between two hosts.
    pub(super) fn cut(&mut self, from: usize, to: usize, cut: Cut) {
        let link = self.network.link(from, to);
        link.cuts += 1;
        link.holds += u32::from(cut == Cut::Held);
        // Loopback traffic cannot be cut.
        if cut == Cut::Ahead || from == to {
            return;
        }
        for (_, packet) in self.take_in_flight(from, to) {
            self.schedule_connect_timeout(from, packet.connect_timeout());
            self.acknowledge((from, to), &packet);
            let link = self.network.link(from, to);
            link.packet_count += 1;
            link.stop(packet);
        }
        if !self.hosts[from].has_power() {
            self.stop_retransmitting(from);
        }
    }

    /// Removes the in-flight packets of a link, and returns them in order with their arrival times.
    fn take_in_flight(&mut self, from: usize, to: usize) -> Vec<(u64, Packet)> {
        let is_in_flight = |event: &ScheduledEvent| {
            matches!(event, ScheduledEvent::Arrival { from: sender, to: receiver, .. }
                if (*sender, *receiver) == (from, to))
        };
        let taken = self.queue.take(is_in_flight).into_iter();
        taken
            .filter_map(|(at_ns, event)| match event {
                ScheduledEvent::Arrival { packet, .. } => Some((at_ns, packet)),
                _ => None,
            })
            .collect()
    }

    /// Reschedules the delayed packets of a link at its current speed, after a delay has ended.
    pub(super) fn reschedule_delayed(&mut self, from: usize, to: usize) {
        if !self.network.link(from, to).reset_delayed_arrivals(self.now_ns) {
            return;
        }
        for (late_ns, packet) in self.take_in_flight(from, to) {
            let at_ns = self.network.rescheduled_ns(self.now_ns, (from, to), &packet, late_ns);
            self.queue.push(at_ns, ScheduledEvent::Arrival { from, to, packet });
        }
    }

    /// Cuts every link between hosts of different groups.
    pub(super) fn partition_groups(&mut self, groups: &[Vec<String>]) {
        for (from, to) in self.pairs_across(groups) {
            self.network.link(from, to).cuts += 1;
        }
    }

    pub(super) fn rejoin_groups(&mut self, groups: &[Vec<String>]) {
        for (from, to) in self.pairs_across(groups) {
            self.rejoin(from, to);
        }
    }

    /// Every ordered pair of hosts of different groups.
    pub(super) fn pairs_across(&self, groups: &[Vec<String>]) -> Vec<(usize, usize)> {
        let mut pairs = Vec::new();
        for (index, group) in groups.iter().enumerate() {
            for other in &groups[index + 1..] {
                for (a, b) in self.pairs(group, other) {
                    pairs.extend([(a, b), (b, a)]);
                }
            }
        }
        pairs
    }

    /// Resets every established connection between two hosts, as a middlebox does that has lost its
    /// state. Returns whether there was one.
    pub(super) fn reset_connections(&mut self, a: usize, b: usize) -> bool {
        let mut has_reset = false;
        let mut connections: Vec<_> = self.hosts[a].sockets.open_connections().collect();
        connections.sort_unstable(); // Saved plans depend on the order by address.
        for (source, target, connection, is_from_opener) in connections {
            let signal = Signal::Reset;
            let segment = Segment { connection, is_from_opener, signal };
            let to_b = Packet { source, target, payload: Payload::Segment(segment) };
            if self.network.targets(a, &to_b) == (b..b + 1) {
                self.reset_connection((a, b), &to_b);
                has_reset = true;
            }
        }
        has_reset
    }

    /// Sends a reset to both ends of a packet's connection.
    pub(in crate::world) fn reset_connection(
        &mut self,
        (from, to): (usize, usize),
        packet: &Packet,
    ) {
        let (to_receiver, to_sender) = packet.resets().expect("the packet is a TCP segment");
        self.transmit((from, to), to_receiver);
        self.transmit((to, from), to_sender);
    }
}
