//! The state of each host's process and connections, for the report of a run that is stuck.

use std::net::SocketAddr;

use super::World;
use super::engine::Core;
use super::proxy::Flow;

#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct HostStatus {
    pub name: String,
    /// The number of times that its process has started.
    pub starts: u64,
    pub is_down: bool,
    /// The status of its latest exit, if that was a server's failure.
    pub failed_status: Option<i32>,
    /// Whether it accepts TCP connections.
    pub listens: bool,
    pub connections: Vec<OpenConnection>,
}

/// A connection on which a process can still expect data from another host.
#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct OpenConnection {
    /// As in [`SentPacket::connection`](super::SentPacket::connection).
    pub id: (SocketAddr, SocketAddr, u32),
    pub peer: String,
    pub half_open: Option<HalfOpen>,
}

/// The reason why nothing will arrive on an open connection.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum HalfOpen {
    /// A NAT between the hosts has forgotten it.
    Forgotten,
    /// The peer no longer has it, for example after a power loss.
    Unknown,
}

impl World {
    /// Returns the status of each host.
    #[doc(hidden)]
    pub fn host_statuses(&self) -> Vec<HostStatus> {
        let core = self.core.borrow();
        let statuses = core.hosts.iter().enumerate().map(|(index, host)| HostStatus {
            name: host.name.to_string(),
            starts: host.boots,
            is_down: host.is_down(),
            failed_status: host.lifecycle.failed_exits.last().map(|exit| exit.status),
            listens: host.sockets.listens(),
            connections: core.open_connections(index),
        });
        statuses.collect()
    }
}

impl Core {
    fn open_connections(&self, host: usize) -> Vec<OpenConnection> {
        let connections = self.hosts[host].sockets.receiving_connections();
        let connections = connections.filter_map(|(own, other, serial, is_client)| {
            let mut others = self.hosts.iter().enumerate().filter(|(index, _)| *index != host);
            let (_, peer) =
                others.find(|(_, peer)| peer.sockets.addresses().contains(&other.ip()))?;
            let (flow, proxies) = (Flow::new(own, other, serial, is_client), &self.network.proxies);
            let mut ends = peer.sockets.open_connections();
            let is_known = ends.any(|end| end == (other, own, serial, !is_client));
            let half_open = if proxies.has_forgotten(flow) {
                Some(HalfOpen::Forgotten)
            } else {
                (!is_known && !proxies.ends(flow, is_client)).then_some(HalfOpen::Unknown)
            };
            let id = if is_client { (own, other, serial) } else { (other, own, serial) };
            Some(OpenConnection { id, peer: peer.name.to_string(), half_open })
        });
        connections.collect()
    }
}
