//! The sockets of a machine whose world has come to a standstill.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use super::{Sockets, State};

impl Sockets {
    /// The ports of the TCP listeners, and of the UDP sockets that have chosen theirs.
    pub(crate) fn served_ports(&self) -> BTreeSet<u16> {
        let served = self.all.values().filter_map(|socket| match socket.state {
            State::Listener(_) => socket.local,
            State::Datagrams(_) if socket.peer.is_none() => socket.bound_as,
            _ => None,
        });
        served.map(|address| address.port()).filter(|port| *port != 0).collect()
    }

    /// Discards all unread data. Returns the source and target of each stream that now has a gap.
    pub(crate) fn discard_unread(&mut self) -> Vec<(SocketAddr, SocketAddr)> {
        let mut gaps = Vec::new();
        for socket in self.all.values_mut() {
            match &mut socket.state {
                State::Stream(stream) => {
                    if stream.discard_unread() {
                        gaps.extend(socket.peer.zip(socket.local));
                    }
                }
                State::Datagrams(datagrams) => datagrams.discard_unread(),
                State::Unconnected | State::Listener(_) | State::Local(_) => {}
            }
        }
        gaps
    }
}
