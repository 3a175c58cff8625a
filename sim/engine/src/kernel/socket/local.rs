//! Sockets of Unix, between processes of one machine.
//!
//! They are sockets like others, at an address of the machine itself that no other family can name. A path
//! stands for a port there. It has no entry in the file system.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use libc::{EADDRINUSE, ECONNREFUSED};

use super::stream::Stream;
use super::{Ends, Family, Kind, SocketId, Sockets, What, error};

/// Where they are.
pub(super) const HERE: IpAddr = IpAddr::V4(Ipv4Addr::new(127, 255, 255, 254));

impl Sockets {
    /// `socketpair`: two that are connected.
    pub(crate) fn pair(&mut self, kind: Kind) -> io::Result<(SocketId, SocketId)> {
        let (one, other) = (self.open(kind, Family::Unix), self.open(kind, Family::Unix));
        for id in [one, other] {
            self.bind(id, SocketAddr::new(HERE, 0))?;
        }
        let connection = self.connection_number();
        for (id, peer, is_opener) in [(one, other, true), (other, one, false)] {
            let (local, peer) = (self.get(id)?.local, self.get(peer)?.local);
            let socket = self.get(id)?;
            socket.peer = peer;
            if let (Kind::Stream, Some(local), Some(peer)) = (kind, local, peer) {
                socket.what = What::Stream(Stream::connected(connection, is_opener));
                self.connections.insert(Ends::new(local, peer), id);
            }
        }
        Ok((one, other))
    }

    /// `bind` to a path.
    pub(crate) fn bind_path(&mut self, id: SocketId, path: &[u8]) -> io::Result<()> {
        if self.paths.contains_key(path) {
            return Err(error(EADDRINUSE));
        }
        self.bind(id, SocketAddr::new(HERE, 0))?;
        let local = self.get(id)?.local.expect("it was just bound");
        self.paths.insert(path.to_vec(), local);
        Ok(())
    }

    /// Who is at a path.
    pub(crate) fn at_path(&self, path: &[u8]) -> io::Result<SocketAddr> {
        self.paths.get(path).copied().ok_or_else(|| error(ECONNREFUSED))
    }

    /// The path that stands for an address; none if nobody has given it one.
    pub(crate) fn path_of(&self, address: SocketAddr) -> Option<&[u8]> {
        let known = self.paths.iter().find(|(_, known)| **known == address);
        known.map(|(path, _)| path.as_slice())
    }
}
