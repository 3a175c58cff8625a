//! System calls on sockets.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use libc::{
    EADDRINUSE, EAFNOSUPPORT, EAGAIN, EALREADY, ECONNREFUSED, EEXIST, EINPROGRESS, EINVAL, EISCONN,
    ENOTSOCK,
};

use super::{Answer, with_kernel};
use crate::kernel::descriptor::Open;
use crate::kernel::error;
pub use crate::kernel::socket::{Ended, Family, Kind};
use crate::kernel::socket::{Received, SocketId, Sockets};
use crate::world::engine::Core;
pub use crate::world::names::Resolution;

/// A socket address.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub enum Address {
    /// An IP address and port.
    Network(SocketAddr),
    /// The path of a Unix socket, which is empty if it is unbound.
    Path(Vec<u8>),
}

impl Address {
    /// Encodes the address as Linux's `sockaddr_in`, `sockaddr_in6` or `sockaddr_un`.
    #[doc(hidden)]
    pub fn to_sockaddr(&self) -> Vec<u8> {
        let (family, fields) = match self {
            Self::Network(SocketAddr::V4(v4)) => {
                (libc::AF_INET, [&v4.port().to_be_bytes()[..], &v4.ip().octets(), &[0; 8]].concat())
            }
            Self::Network(SocketAddr::V6(v6)) => {
                let port = v6.port().to_be_bytes();
                (libc::AF_INET6, [&port[..], &[0; 4], &v6.ip().octets(), &[0; 4]].concat())
            }
            // An empty or abstract name has no terminator.
            Self::Path(path) if matches!(path[..], [] | [0, ..]) => (libc::AF_UNIX, path.clone()),
            Self::Path(path) => (libc::AF_UNIX, [&path[..], &[0]].concat()),
        };
        let family = u16::try_from(family).expect("an address family fits in 16 bits");
        [&family.to_ne_bytes()[..], &fields[..]].concat()
    }
}

/// The result of a [`receive`].
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Arrived {
    /// The number of bytes copied.
    pub length: usize,
    /// The full length of the datagram.
    pub sent_length: usize,
    /// The sender, or `None` on a stream.
    pub source: Option<Address>,
}

/// `socket`.
pub fn socket(kind: Kind, family: Family, is_nonblocking: bool) -> Answer<i32> {
    with_kernel(|core, host| {
        let id = core.sockets(host).open(kind, family);
        core.name_socket(host, id, is_nonblocking)
    })
}

/// `socketpair`.
pub fn socket_pair(kind: Kind, is_nonblocking: bool) -> Answer<[i32; 2]> {
    with_kernel(|core, host| {
        let (one, other) = core.sockets(host).pair(kind)?;
        match [one, other].map(|id| core.name_socket(host, id, is_nonblocking)) {
            [Ok(one), Err(failure)] => core.close(host, one).and(Err(failure)),
            [one, other] => Ok([one?, other?]),
        }
    })
}

/// `bind`.
pub fn bind(descriptor: i32, address: &Address) -> Answer<()> {
    match address {
        Address::Network(address) => with(descriptor, |sockets, id| sockets.bind(id, *address)),
        Address::Path(path) => with_kernel(|core, host| core.bind_path(host, descriptor, path)),
    }
}

/// `listen`.
pub fn listen(descriptor: i32, backlog: usize) -> Answer<()> {
    with(descriptor, |sockets, id| sockets.listen(id, backlog))
}

/// `connect`.
pub fn connect(descriptor: i32, address: &Address) -> Answer<()> {
    with_kernel(|core, host| match address {
        Address::Network(peer) => {
            // `getaddrinfo` connects a datagram socket to each address that it sorts.
            if peer.ip().is_loopback()
                && core.with_socket(host, descriptor, Sockets::kind)? == Kind::Stream
            {
                core.hosts[host].has_dialled_loopback = true;
            }
            core.with_socket(host, descriptor, |sockets, id| sockets.connect(id, *peer))
        }
        Address::Path(path) => {
            let target = core.socket_at_path(host, descriptor, path)?;
            core.with_socket(host, descriptor, |sockets, id| sockets.connect_local(id, target))
        }
    })
}

/// Ends a blocking `connect` that returned `EINPROGRESS`. Fails with `EINPROGRESS` until the result
/// is known.
pub fn finish_connect(descriptor: i32) -> Answer<()> {
    with(descriptor, |sockets, id| match sockets.finish_connect(id) {
        Err(failure) if failure.raw_os_error() == Some(EALREADY) => Err(error(EINPROGRESS)),
        // Another thread has seen the connection succeed, and shut it down or connected again.
        Err(failure) if failure.raw_os_error() == Some(EISCONN) => Ok(()),
        result => result,
    })
}

/// `connect` to `AF_UNSPEC`.
pub fn disconnect(descriptor: i32) -> Answer<()> {
    with(descriptor, Sockets::disconnect)
}

/// `accept`: returns the next connection and its peer's address.
pub fn accept(descriptor: i32, is_nonblocking: bool) -> Answer<(i32, Address)> {
    with_kernel(|core, host| {
        let id = core.socket_of(host, descriptor)?;
        let is_blocking = core.is_blocking(host, descriptor)?;
        let sockets = core.sockets(host);
        let (accepted, peer) = if sockets.family(id)? == Family::Unix {
            let accepted = match sockets.accept_local(id) {
                Err(failure) if is_blocking && blocks_after_shutdown(sockets, id, &failure) => {
                    Err(error(EINVAL))
                }
                accepted => accepted,
            }?;
            (accepted, Address::Path(sockets.peer_path(accepted)?))
        } else {
            sockets.accept(id).map(|(accepted, peer)| (accepted, Address::Network(peer)))?
        };
        Ok((core.name_socket(host, accepted, is_nonblocking)?, peer))
    })
}

/// `send`, `sendto`, `sendmsg`.
pub fn send(descriptor: i32, buffers: &[IoSlice<'_>], target: Option<&Address>) -> Answer<usize> {
    with_kernel(|core, host| core.send(host, descriptor, buffers, target))
}

/// `recv`, `recvfrom`, `recvmsg`.
pub fn receive(descriptor: i32, buffers: &mut [IoSliceMut<'_>], peek: bool) -> Answer<Arrived> {
    with_kernel(|core, host| core.receive(host, descriptor, buffers, peek))
}

/// `shutdown`.
pub fn shutdown(descriptor: i32, ended: Ended) -> Answer<()> {
    with(descriptor, |sockets, id| sockets.end(id, ended))
}

/// `getsockname`.
pub fn local_address(descriptor: i32) -> Answer<Address> {
    with(descriptor, |sockets, id| match sockets.family(id)? {
        Family::Unix => sockets.local_path(id).map(Address::Path),
        Family::V4 | Family::V6 => sockets.local_address(id).map(Address::Network),
    })
}

/// `getpeername`.
pub fn peer_address(descriptor: i32) -> Answer<Address> {
    with(descriptor, |sockets, id| match sockets.family(id)? {
        Family::Unix => sockets.peer_path(id).map(Address::Path),
        Family::V4 | Family::V6 => sockets.peer_address(id).map(Address::Network),
    })
}

/// Returns a socket's type and address family.
pub fn kind(descriptor: i32) -> Answer<(Kind, Family)> {
    with(descriptor, |sockets, id| Ok((sockets.kind(id)?, sockets.family(id)?)))
}

/// Whether a socket is listening.
pub fn is_listening(descriptor: i32) -> Answer<bool> {
    with(descriptor, Sockets::is_listening)
}

/// `getsockopt` for an integer option.
pub fn option(descriptor: i32, level: i32, name: i32) -> Answer<i32> {
    with(descriptor, |sockets, id| sockets.option(id, level, name))
}

/// `setsockopt` for an integer option.
pub fn set_option(descriptor: i32, level: i32, name: i32, value: i32) -> Answer<()> {
    with(descriptor, |sockets, id| sockets.set_option(id, level, name, value))
}

/// `SO_ERROR`: returns and clears the pending error number, or 0.
pub fn take_error(descriptor: i32) -> Answer<i32> {
    with(descriptor, |sockets, id| {
        let error = sockets.take_error(id)?;
        Ok(error.and_then(|error| error.raw_os_error()).unwrap_or(0))
    })
}

/// Returns `SO_LINGER`.
pub fn linger(descriptor: i32) -> Answer<Option<Duration>> {
    with(descriptor, Sockets::linger)
}

/// Sets `SO_LINGER`.
pub fn set_linger(descriptor: i32, linger: Option<Duration>) -> Answer<()> {
    with(descriptor, |sockets, id| sockets.set_linger(id, linger))
}

/// Joins or leaves a multicast group, as `IP_ADD_MEMBERSHIP` and related options do.
pub fn set_member(descriptor: i32, group: IpAddr, is_member: bool) -> Answer<()> {
    with(descriptor, |sockets, id| sockets.set_member(id, group, is_member))
}

/// `FIONREAD`: the unread bytes of a connection, or the length of the next datagram.
pub fn readable_bytes(descriptor: i32) -> Answer<usize> {
    with(descriptor, Sockets::readable_bytes)
}

/// A non-blocking `getaddrinfo`.
pub fn resolve(name: &str) -> Option<Resolution> {
    with_kernel(|core, host| Ok(core.resolve(host, name)))?.ok()
}

/// Like [`resolve`], but unaffected by faults.
pub fn lookup(name: &str) -> Option<Vec<IpAddr>> {
    with_kernel(|core, _| Ok(core.addresses_of(name)))?.ok()
}

/// `gethostname`.
pub fn host_name() -> Option<String> {
    with_kernel(|core, host| Ok(core.hosts[host].name.to_string()))?.ok()
}

fn with<R>(
    descriptor: i32,
    call: impl FnOnce(&mut Sockets, SocketId) -> io::Result<R>,
) -> Answer<R> {
    with_kernel(|core, host| core.with_socket(host, descriptor, call))
}

/// Whether a Unix address is a file's path. An abstract name starts with a zero byte.
fn is_file(path: &[u8]) -> bool {
    path.first().is_some_and(|first| *first != 0)
}

/// Whether a read would wait on a socket that was shut down. Linux then ends a blocking call, but
/// still fails a non-blocking one with `EAGAIN`.
fn blocks_after_shutdown(sockets: &Sockets, id: SocketId, failure: &io::Error) -> bool {
    failure.raw_os_error() == Some(EAGAIN) && sockets.ready(id).peer_has_ended
}

impl Core {
    pub(in crate::world) fn socket_of(
        &mut self,
        host: usize,
        descriptor: i32,
    ) -> io::Result<SocketId> {
        match self.hosts[host].descriptors.get(descriptor)?.object {
            Open::Socket(id) => Ok(id),
            _ => Err(error(ENOTSOCK)),
        }
    }

    fn is_blocking(&mut self, host: usize, descriptor: i32) -> io::Result<bool> {
        Ok(!self.hosts[host].descriptors.get(descriptor)?.is_nonblocking)
    }

    fn bind_path(&mut self, host: usize, descriptor: i32, path: &[u8]) -> io::Result<()> {
        self.with_socket(host, descriptor, Sockets::check_unnamed)?;
        let file = match is_file(path).then(|| self.create_socket_file(host, path)).transpose() {
            Err(failure) if failure.raw_os_error() == Some(EEXIST) => Err(error(EADDRINUSE)),
            created => created,
        }?;
        self.with_socket(host, descriptor, |sockets, id| sockets.bind_path(id, path, file))
    }

    /// The Unix socket that `descriptor` reaches at a path.
    fn socket_at_path(
        &mut self,
        host: usize,
        descriptor: i32,
        path: &[u8],
    ) -> io::Result<SocketId> {
        let id = self.socket_of(host, descriptor)?;
        let find = || self.socket_file(host, path)?.ok_or_else(|| error(ECONNREFUSED));
        let file = is_file(path).then(find).transpose()?;
        self.sockets(host).at_path(id, path, file)
    }

    fn with_socket<R>(
        &mut self,
        host: usize,
        descriptor: i32,
        call: impl FnOnce(&mut Sockets, SocketId) -> io::Result<R>,
    ) -> io::Result<R> {
        let id = self.socket_of(host, descriptor)?;
        let result = call(self.sockets(host), id);
        self.note_sockets(host);
        result
    }

    pub(super) fn send(
        &mut self,
        host: usize,
        descriptor: i32,
        buffers: &[IoSlice<'_>],
        target: Option<&Address>,
    ) -> io::Result<usize> {
        let at_path = target.map(|target| match target {
            Address::Path(path) => self.socket_at_path(host, descriptor, path),
            Address::Network(_) => Err(error(EINVAL)),
        });
        self.with_socket(host, descriptor, |sockets, id| {
            match (sockets.family(id)?, sockets.kind(id)?, target) {
                (Family::Unix, Kind::Stream, _) => sockets.send_local(id, buffers),
                (Family::Unix, Kind::Datagram, _) => {
                    sockets.send_local_datagram(id, buffers, at_path)
                }
                (_, Kind::Stream, _) => sockets.send(id, buffers),
                (_, Kind::Datagram, None) => sockets.send_datagram(id, buffers, None),
                (_, Kind::Datagram, Some(Address::Network(target))) => {
                    sockets.send_datagram(id, buffers, Some(*target))
                }
                (_, Kind::Datagram, Some(Address::Path(_))) => Err(error(EAFNOSUPPORT)),
            }
        })
    }

    pub(super) fn receive(
        &mut self,
        host: usize,
        descriptor: i32,
        buffers: &mut [IoSliceMut<'_>],
        peek: bool,
    ) -> io::Result<Arrived> {
        let is_blocking = self.is_blocking(host, descriptor)?;
        let of_stream = |length| Arrived { length, sent_length: length, source: None };
        self.with_socket(host, descriptor, |sockets, id| {
            let arrived = match (sockets.family(id)?, sockets.kind(id)?) {
                (Family::Unix, Kind::Stream) => {
                    sockets.receive_local(id, buffers, peek).map(of_stream)
                }
                (_, Kind::Stream) => sockets.receive(id, buffers, peek).map(of_stream),
                (Family::Unix, Kind::Datagram) => sockets
                    .receive_local_datagram(id, buffers, peek)
                    .map(|(length, sent_length, path)| Arrived {
                        length,
                        sent_length,
                        source: Some(Address::Path(path)),
                    }),
                (_, Kind::Datagram) => sockets.receive_datagram(id, buffers, peek).map(
                    |Received { length, sent_length, source }| Arrived {
                        length,
                        sent_length,
                        source: Some(Address::Network(source)),
                    },
                ),
            };
            match arrived {
                Err(failure) if is_blocking && blocks_after_shutdown(sockets, id, &failure) => {
                    Ok(of_stream(0))
                }
                arrived => arrived,
            }
        })
    }

    fn name_socket(&mut self, host: usize, id: SocketId, is_nonblocking: bool) -> io::Result<i32> {
        let state = &mut self.hosts[host];
        let named = state.descriptors.insert(Open::Socket(id), is_nonblocking);
        match &named {
            Ok(number) => {
                let index = state.descriptors.index(*number)?;
                state.sockets.watch(id, index);
            }
            Err(_) => state.sockets.close(id),
        }
        self.note_sockets(host);
        named
    }
}
