//! Sending a client's request on a connection of a proxy: again while its server is still handling it, or in the
//! client's place.

use std::net::SocketAddr;

use bytes::Bytes;

use super::{Core, ScheduledEvent};
use crate::fault::ProxyFaultKind;
use crate::kernel::packet::Packet;
use crate::world::World;
use crate::world::proxy::{DRAIN_NS, Flow, Original, RETRY_PORTS};

/// An HTTP/1 request that a client has sent in another run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordedRequest {
    /// The client and the server.
    pub hosts: [String; 2],
    /// Their ends of the connection.
    pub addresses: [SocketAddr; 2],
    /// The whole request.
    pub bytes: Bytes,
    /// Whether another replica receives it, if they share the name that it addresses.
    pub prefers_replica: bool,
}

impl RecordedRequest {
    /// Whether a connection from this address was opened by [`World::send_retry`].
    pub fn is_source_of_retry(client: SocketAddr) -> bool {
        RETRY_PORTS.contains(&client.port())
    }
}

impl World {
    /// Sends a request in its client's place. The response is discarded.
    #[doc(hidden)]
    pub fn send_recorded(&mut self, request: &RecordedRequest) {
        self.send_for_client(request, false);
    }

    /// Like [`send_recorded`](Self::send_recorded), for a user who tries again.
    #[doc(hidden)]
    pub fn send_retry(&mut self, request: &RecordedRequest) {
        self.send_for_client(request, true);
    }

    fn send_for_client(&mut self, request: &RecordedRequest, is_retry: bool) {
        let core = &mut *self.core.borrow_mut();
        let [client, server] = request.hosts.each_ref().map(|name| core.host_of(name));
        let [source, target] = request.addresses;
        let flow = Flow::new(source, target, 0, true);
        let mut original = Original::recorded((client, server), flow, &request.bytes);
        original.is_retry = is_retry;
        let replica = core.other_replica(&original, server).filter(|_| request.prefers_replica);
        core.send_copy(original, (client, replica.unwrap_or(server)));
    }

    /// Whether a request that a proxy has sent still awaits its response.
    #[doc(hidden)]
    pub fn has_unanswered_copy(&self) -> bool {
        self.core.borrow().network.proxies.copies.has_open_copy()
    }
}

impl Core {
    /// Copies the latest unanswered request of a client to a server. Returns `false` if there is none.
    pub(super) fn copy_request(&mut self, (client, server): (usize, usize)) -> bool {
        let Some(original) = self.network.proxies.copies.latest((client, server)) else {
            return false;
        };
        let to = self.other_replica(&original, server).unwrap_or(server);
        self.send_copy(original, (client, to));
        true
    }

    /// Only a name that the replicas share could lead a second request to another one.
    fn other_replica(&self, original: &Original, server: usize) -> Option<usize> {
        let alias = self.network.aliases.get(&original.server_name);
        let replicas = alias.map(|alias| &alias.hosts).filter(|hosts| hosts.contains(&server));
        let is_other = |host: &usize| *host != server && !self.hosts[*host].is_down();
        replicas?.iter().copied().find(is_other)
    }

    pub(super) fn send_copy(&mut self, original: Original, (client, to): (usize, usize)) {
        let proxies = &mut self.network.proxies;
        let [open, reset] = proxies.copies.open(original, self.hosts[to].sockets.addresses());
        proxies.acted_ns = self.now_ns;
        self.transmit((client, to), open);
        // The server ignores it if the connection has ended by then.
        let end = ScheduledEvent::Arrival { from: to, to, packet: reset };
        self.queue.push(self.now_ns.saturating_add(DRAIN_NS), end);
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
