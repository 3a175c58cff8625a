//! Moving packets between hosts' sockets and the network.

mod retransmission;

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use super::engine::{Core, ScheduledEvent};
use super::guest::LocalRequest;
use super::network::{Fate, NO_ANSWER_NS, NO_ROUTE_NS};
use super::sight::{SightKind, Watches, see};
use super::tap::{SentPacket, Tapped};
use crate::fault::Fault;
use crate::kernel::packet::{Packet, Payload, Signal};
use crate::kernel::socket::Sockets;

impl Core {
    pub(super) fn arrive(&mut self, from: usize, to: usize, packet: Packet) {
        // Until the first fault, all data is acknowledged.
        if !self.history.fired.is_empty() || !self.hosts[to].has_power() {
            self.acknowledge((from, to), &packet);
        }
        let host = &mut self.hosts[to];
        if !host.has_power() {
            let connect_timeout = packet.connect_timeout();
            if !packet.can_be_lost() {
                host.inbox.push_back((from, packet));
            }
            return self.schedule_connect_timeout(from, connect_timeout);
        }
        if !self.observers.taps.arrivals.is_empty() && from != to {
            let names = [&self.hosts[from].name, &self.hosts[to].name];
            self.observers.taps.report_arrival(self.now_ns, names, &packet);
        }
        if !self.observers.taps.receptions.is_empty() && from != to {
            let names = [&self.hosts[from].name, &self.hosts[to].name];
            self.observers.taps.report_reception(
                self.now_ns,
                names,
                &packet,
                &self.hosts[to].sockets,
            );
        }
        self.sockets(to).deliver(packet);
        self.wake_for_sockets(to);
    }

    /// Runs the host if a packet or a timer has unblocked it.
    fn wake_for_sockets(&mut self, host: usize) {
        self.note_sockets(host);
        if self.is_runnable(host) {
            self.mark_ready(host);
        }
    }

    /// Queues a host for the next flush.
    pub(super) fn mark_unsent(&mut self, host: usize) {
        if !std::mem::replace(&mut self.hosts[host].is_unsent, true) {
            self.egress.unsent.push_back(host);
        }
    }

    pub(crate) fn sockets(&mut self, host: usize) -> &mut Sockets {
        let state = &mut self.hosts[host];
        let has_short_writes = self.faults.active.iter().any(
            |active| matches!(&active.fault, Fault::ShortWrites { host, .. } if **host == *state.name));
        state.sockets.set_conditions(self.now_ns, has_short_writes);
        &mut state.sockets
    }

    /// Schedules the packets, timers and wake-ups that result from a change to a host's sockets.
    pub(crate) fn note_sockets(&mut self, host: usize) {
        if self.hosts[host].sockets.has_outgoing() {
            self.mark_unsent(host);
        }
        self.schedule_socket_timers(host);
        if !self.hosts[host].sockets.tls_outcomes.is_empty() {
            self.collect_tls_outcomes(host);
        }
        while let Some(index) = self.hosts[host].sockets.next_changed() {
            self.readiness_changed(host, index);
        }
    }

    /// The addresses of a host name, the preferred one first. Empty if the name is unknown.
    pub(crate) fn lookup(&self, name: &str) -> &[IpAddr] {
        const LOCALHOST: &[IpAddr] =
            &[IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
        if name == "localhost" {
            return LOCALHOST;
        }
        let host = self.hosts.iter().find(|host| *host.name == *name);
        host.map_or(&[], |host| host.sockets.addresses())
    }

    /// Sends the pending packets of all hosts.
    pub(super) fn flush(&mut self) {
        if let Some(host) = self.scheduler.running() {
            self.mark_unsent(host);
        }
        let mut packets = std::mem::take(&mut self.egress.buffer);
        while let Some(from) = self.egress.unsent.pop_front() {
            self.hosts[from].is_unsent = false;
            self.sockets(from).take_outgoing(&mut packets);
            for packet in packets.drain(..) {
                self.route(from, packet);
            }
        }
        self.egress.buffer = packets;
        if self.scheduler.running().is_none() {
            for host in self.egress.cut_off.drain(..) {
                self.hosts[host].cut_off = false;
            }
        }
    }

    /// Routes a packet from its host.
    fn route(&mut self, from: usize, packet: Packet) {
        if self.serve_dns_query(from, &packet) {
            return;
        }
        let mut targets = self.network.targets(from, &packet);
        let Some(last) = targets.next_back() else {
            // No host has this address, so the sender's kernel gives up after a timeout.
            if !self.hosts[from].is_down()
                && let Some(refusal) = packet.refusal(Signal::NoRoute)
            {
                self.schedule_arrival(
                    self.now_ns.saturating_add(NO_ROUTE_NS),
                    (from, from),
                    refusal,
                );
            }
            return;
        };
        for to in targets {
            self.route_to((from, to), packet.clone());
        }
        self.route_to((from, last), packet);
    }

    fn route_to(&mut self, (from, to): (usize, usize), packet: Packet) {
        if from != to && packet.has_data() && !self.hosts[from].is_down() {
            let names = [&self.hosts[from].name, &self.hosts[to].name];
            let sent = || SentPacket::new(self.now_ns, names, &packet);
            self.observers.taps.report(|| Tapped::Packet(sent()));
            let due = self.plans.at_packet((from, to), sent);
            if self.observers.wants(Watches::only(SightKind::Leaves)) {
                let to = self.hosts[to].name.clone();
                let (is_datagram, data) = (packet.can_be_lost(), packet.data());
                see!(self, from, Leaves, to: &to, is_datagram: is_datagram, data: data);
            }
            self.locate_packet((from, to), &packet);
            for plan_index in due {
                self.inject_unflushed(plan_index);
            }
            self.take_for_hold((from, to), &packet);
        } else if from == to
            && self.hosts[from].lifecycle.is_program
            && packet.has_data()
            && matches!(&packet.payload, Payload::Segment(segment) if segment.is_from_opener)
        {
            self.show(from, &LocalRequest(packet.target.port()));
        }
        self.dispatch((from, to), packet);
    }

    /// Sends, holds or drops a packet, depending on the state of its sender.
    pub(super) fn dispatch(&mut self, ends: (usize, usize), packet: Packet) {
        let Some(packet) = self.screen(ends, packet) else { return };
        let host = &mut self.hosts[ends.0];
        // A frozen process sends nothing, but its kernel still responds.
        if host.frozen > 0 && (host.cut_off || packet.is_from_process()) {
            host.outbox.push_back((ends.1, packet));
        } else {
            self.pass_proxies(ends, packet);
        }
    }

    pub(super) fn transmit_unless_lost(&mut self, ends: (usize, usize), packet: Packet) {
        if self.network.take_loss(ends, &packet) {
            self.reset_connection(ends, &packet);
        } else {
            self.transmit(ends, packet);
        }
    }

    pub(super) fn transmit(&mut self, ends: (usize, usize), packet: Packet) {
        self.history.packets += 1;
        match self.network.transmit(self.now_ns, ends, &packet) {
            Fate::Arrives { at_ns, again_at_ns } => {
                if let Some(again_at_ns) = again_at_ns {
                    self.schedule_arrival(again_at_ns, ends, packet.clone());
                }
                let Some(extra_ns) = self.split_over_ns(ends, &packet) else {
                    return self.schedule_arrival(at_ns, ends, packet);
                };
                for (at_ns, piece) in self.network.split(ends, packet, at_ns, extra_ns) {
                    self.schedule_arrival(at_ns, ends, piece);
                }
            }
            Fate::Stopped => {
                self.acknowledge(ends, &packet);
                let connect_timeout = packet.connect_timeout();
                self.network.link(ends.0, ends.1).stop(packet);
                self.schedule_connect_timeout(ends.0, connect_timeout);
            }
            Fate::Lost => {}
        }
    }

    /// The time over which the pieces of a packet arrive, if a fault splits it.
    fn split_over_ns(&self, ends: (usize, usize), packet: &Packet) -> Option<u64> {
        let spreads_ns = self.faults.active.iter().filter_map(|active| match &active.fault {
            Fault::ShortReads { from, to, extra_us, .. }
                if from != to && (self.host_of(from), self.host_of(to)) == ends =>
            {
                Some(extra_us.saturating_mul(1_000).max(1_000))
            }
            _ => None,
        });
        spreads_ns.max().filter(|_| packet.is_stream_data())
    }

    /// Schedules the timeout of a connection request that is blocked.
    pub(super) fn schedule_connect_timeout(
        &mut self,
        host: usize,
        connect_timeout: Option<Packet>,
    ) {
        if let Some(packet) = connect_timeout {
            let at_ns = self.now_ns.saturating_add(NO_ANSWER_NS);
            self.queue.push(at_ns, ScheduledEvent::Arrival { from: host, to: host, packet });
        }
    }

    pub(super) fn schedule_arrival(
        &mut self,
        at_ns: u64,
        (from, to): (usize, usize),
        packet: Packet,
    ) {
        if !self.admits((from, to), &packet) {
            return;
        }
        self.history.digest.packet(at_ns, from, to, &packet);
        self.queue.push(at_ns, ScheduledEvent::Arrival { from, to, packet });
    }
}
