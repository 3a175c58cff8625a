//! Sending a request again while its server is still handling it.

use super::{Core, ScheduledEvent};
use crate::fault::ProxyFaultKind;
use crate::kernel::packet::Packet;
use crate::world::proxy::DRAIN_NS;

impl Core {
    /// Copies the latest unanswered request of a client to a server. Returns `false` if there is none.
    pub(super) fn copy_request(&mut self, (client, server): (usize, usize)) -> bool {
        let Some(original) = self.network.proxies.copies.latest((client, server)) else {
            return false;
        };
        // Only a name that the replicas share could lead a second request to another one.
        let alias = self.network.aliases.get(&original.server_name);
        let replicas = alias.map(|alias| &alias.hosts).filter(|hosts| hosts.contains(&server));
        let is_other = |host: &usize| *host != server && !self.hosts[*host].is_down();
        let to = replicas.into_iter().flatten().copied().find(is_other).unwrap_or(server);
        let proxies = &mut self.network.proxies;
        let [open, reset] = proxies.copies.open(original, self.hosts[to].sockets.addresses());
        proxies.acted_ns = self.now_ns;
        self.transmit((client, to), open);
        // The server ignores it if the connection has ended by then.
        let end = ScheduledEvent::Arrival { from: to, to, packet: reset };
        self.queue.push(self.now_ns.saturating_add(DRAIN_NS), end);
        true
    }

    /// Returns whether the packet belongs to a copy, and so travels no further.
    pub(super) fn pass_copies(&mut self, (from, to): (usize, usize), packet: &Packet) -> bool {
        let proxies = &mut self.network.proxies;
        if let Some(packets) = proxies.copies.answer(packet) {
            for packet in packets {
                self.transmit((to, from), packet);
            }
            return true;
        }
        let is_copy = |kind| kind == ProxyFaultKind::ConcurrentRequest;
        if proxies.copies.observe((from, to), packet)
            && proxies.take_armed(self.now_ns, (from, to), is_copy).is_some()
        {
            self.copy_request((from, to));
        }
        false
    }
}
