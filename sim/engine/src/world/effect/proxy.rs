//! Arming proxy faults, and sending the packets of the [proxies](crate::world::proxy).

use super::{Cause, Core, ScheduledEvent};
use crate::fault::{Fault, FaultKind, ProxyFault, ProxyFaultKind, Trigger};
use crate::kernel::packet::Packet;
use crate::world::proxy::{DRAIN_NS, Flow, Output, RECONNECT_NS};
use crate::world::{RunEnd, Sight};

impl Core {
    /// Places a proxy on the link of a fault that needs one.
    pub(in crate::world) fn install_proxy_for(&mut self, fault: &Fault) {
        let Fault::Proxy(ProxyFault { from, to, kind }) = fault else { return };
        let (link, kind) = ((self.host_of(from), self.host_of(to)), *kind);
        if let ProxyFaultKind::Outage(_) = kind {
            self.network.proxies.outages.watch(link);
        }
        if kind.request_fault().is_some() || kind == ProxyFaultKind::RetryRequest {
            self.network.proxies.watch(link);
        } else if kind == ProxyFaultKind::ConcurrentRequest {
            self.network.proxies.copies.watch(link);
        }
    }

    pub(super) fn begin_proxy(&mut self, fault: &ProxyFault, cause: Cause) {
        let link = (self.host_of(&fault.from), self.host_of(&fault.to));
        let is_at_request = matches!(cause, Cause::Plan(index)
            if matches!(&self.plans.planned[index].trigger, Trigger::BeforePacket { from, to, .. }
                if (from, to) == (&fault.from, &fault.to)));
        if let ProxyFaultKind::SavedError | ProxyFaultKind::Takeover(_) = fault.kind {
            // The stand-in sees the first strike, and the harness stages the second. Neither needs a proxy.
        } else if let ProxyFaultKind::Outage(outage) = fault.kind {
            self.network.proxies.outages.begin(self.faults.next_id(), link, outage);
        } else if fault.kind.kind() == FaultKind::Race {
            let is_from_client = self.hosts[link.0].client.is_some();
            self.begin_hold(
                fault.held_write(is_from_client, self.hosts[link.1].lifecycle.is_built_in),
                cause,
            );
        } else if let Some(hold) = fault.hold() {
            self.begin_hold(hold, cause);
        } else if fault.kind == ProxyFaultKind::ForgetConnection && !is_at_request {
            if self.forget_connections(link) + self.forget_connections((link.1, link.0)) == 0 {
                self.show_unused(fault.clone().into());
            }
        } else if fault.kind != ProxyFaultKind::ConcurrentRequest
            || is_at_request
            || !self.copy_request(link)
        {
            self.network.proxies.armed.push((link, fault.kind));
            self.network.proxies.aimed.extend(is_at_request.then_some((link, fault.kind)));
        }
    }

    fn begin_hold(&mut self, hold: Fault, cause: Cause) {
        if self.begin(&hold, cause) {
            self.observers.see(&Sight::Struck { at_ns: self.now_ns, fault: &hold });
            self.activate_derived(hold);
        }
    }

    /// Answers the attempts that still wait.
    pub(super) fn end_outage(&mut self, id: u64) {
        let Some(((client, server), packets)) = self.network.proxies.end_outage(id) else { return };
        for packet in packets {
            self.transmit((server, client), packet);
        }
    }

    /// Ends the run. The harness rejects such a plan earlier, but `World::plan` has no error for it.
    pub(super) fn reject_proxy(&mut self, fault: &Fault, explanation: String) {
        let (host, rule) = (fault.hosts()[0].to_owned(), "valid-plan".to_owned());
        self.ending.fail(RunEnd::Broken { host, rule, explanation });
    }

    /// Forgets the connections to `peer` that `host` considers established. Returns their number.
    fn forget_connections(&mut self, (host, peer): (usize, usize)) -> usize {
        let mut count = 0;
        let addresses = self.hosts[peer].sockets.addresses();
        for (own, other, serial, is_client) in self.hosts[host].sockets.open_connections() {
            if addresses.contains(&other.ip()) {
                let hosts = if is_client { (host, peer) } else { (peer, host) };
                self.network.proxies.forget(Flow::new(own, other, serial, is_client), hosts);
                count += 1;
            }
        }
        count
    }

    /// Sends a packet that has left its host, or the packets with which a proxy replaces it.
    pub(in crate::world) fn pass_proxies(&mut self, ends: (usize, usize), packet: Packet) {
        if let Some(packet) = self.network.proxies.holds.pass(packet) {
            self.pass_outages(ends, packet);
        }
    }

    pub(super) fn pass_outages(&mut self, (from, to): (usize, usize), packet: Packet) {
        if !self.network.proxies.outages.start_packet((from, to), &packet) {
            self.pass_relays((from, to), packet);
        } else if let Some((to_server, to_client)) = packet.resets() {
            self.transmit((to, from), to_client);
            if packet.has_data() {
                self.pass_relays((from, to), to_server);
            }
        }
        for id in self.network.proxies.outages.finish_packet().into_iter().flatten() {
            self.end_fault(id);
        }
    }

    fn pass_relays(&mut self, (from, to): (usize, usize), packet: Packet) {
        if self.pass_copies((from, to), &packet) {
            return;
        }
        let Some(Output { packets, abort, reopen }) =
            self.network.proxies.intercept(self.now_ns, (from, to), &packet)
        else {
            return self.transmit_unless_lost((from, to), packet);
        };
        for sent in packets {
            let is_onward = sent.is_from_opener() == packet.is_from_opener();
            self.transmit_unless_lost(if is_onward { (from, to) } else { (to, from) }, sent);
        }
        if let Some(packet) = abort {
            // The server ignores it if the connection has ended by then.
            let at_ns = self.now_ns.saturating_add(DRAIN_NS);
            self.queue.push(at_ns, ScheduledEvent::Arrival { from, to: from, packet });
        }
        if let Some(packet) = reopen {
            self.network.proxies.acted_ns = self.now_ns;
            self.schedule_arrival(self.now_ns.saturating_add(RECONNECT_NS), (to, from), packet);
        }
    }

    /// The time of the last effect of a proxy fault. It lies ahead if keepalive has yet to detect a
    /// forgotten connection.
    pub(in crate::world) fn proxies_act_until_ns(&self) -> u64 {
        let proxies = &self.network.proxies;
        let timers_ns = proxies
            .forgotten_ends()
            .filter_map(|(host, segment)| self.hosts[host].sockets.timer_of_sender(&segment));
        timers_ns.fold(proxies.acted_ns, u64::max)
    }
}
