//! Taking a request for a [hold](crate::world::proxy), and delivering it later.

use super::{Core, ScheduledEvent, State};
use crate::fault::{ProxyFault, ProxyFaultKind};
use crate::kernel::packet::Packet;
use crate::world::proxy::{HANDLING_NS, Release};

impl Core {
    /// Starts a hold that waits for this data packet. That precedes any freeze of the sender, so that both faults
    /// can last for the same time.
    pub(in crate::world) fn take_for_hold(&mut self, link: (usize, usize), packet: &Packet) {
        let proxies = &mut self.network.proxies;
        if proxies.armed.is_empty() || !proxies.holds.can_take(packet) {
            return;
        }
        let is_hold = |kind| matches!(kind, ProxyFaultKind::HoldRequest(_));
        if let Some(kind @ ProxyFaultKind::HoldRequest(for_us)) =
            proxies.take_armed(self.now_ns, link, is_hold)
        {
            let fault = ProxyFault::new(&*self.hosts[link.0].name, &*self.hosts[link.1].name, kind);
            let id = self.activate_for(fault.into(), State::Plain, for_us);
            self.network.proxies.holds.begin(id, link, packet);
        }
    }

    /// Delivers the request, if this fault is a hold.
    pub(super) fn end_hold(&mut self, id: u64) {
        let Some((link, release)) = self.network.proxies.holds.release(id) else { return };
        match release {
            Release::SameConnection(packets) => {
                for packet in packets {
                    self.pass_outages(link, packet);
                }
            }
            Release::NewConnection(request) => self.send_copy(request, link),
        }
        let at_ns = self.now_ns.saturating_add(HANDLING_NS);
        self.queue.push(at_ns, ScheduledEvent::HeldCancellation { id });
    }

    /// Lets the server learn whether the sender of a held request has given up.
    pub(in crate::world) fn deliver_cancellation(&mut self, id: u64) {
        let Some((link, packets)) = self.network.proxies.holds.finish(id) else { return };
        for packet in packets {
            self.pass_outages(link, packet);
        }
    }
}
