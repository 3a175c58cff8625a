//! A machine's TCP, UDP and Unix sockets.
//!
//! Calls never block; they fail with `EAGAIN` instead. A waiter is notified when it should retry,
//! through a [`Waker`] or the socket's [descriptor](super::descriptor). The world
//! [collects](Sockets::take_outgoing) the outgoing packets.
//!
//! The simulated network delivers each connection in order and without loss, so there is no
//! retransmission, congestion control or `TIME_WAIT`. The behaviour that applications can see
//! remains: the handshake, half-closes, resets and flow control.
//!
//! * [`timeout`]: giving up on a silent peer.
//! * [`stream`]: connections. [`datagram`]: messages. [`binding`]: addresses and ports.
//! * [`local`]: Unix sockets. [`tls`]: encryption that ends in the socket.
//!
//! A [`SocketId`] can outlive its socket, because sending or failing may remove a closed one. Every
//! lookup must therefore allow for a missing socket.

mod binding;
mod buffer;
mod datagram;
mod local;
mod option;
mod standstill;
mod stream;
#[cfg(test)]
mod tests;
mod timeout;
pub(crate) mod tls;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::task::Waker;

use libc::{EBADF, ENOTCONN};
use serde::{Deserialize, Serialize};
use slotmap::{SlotMap, new_key_type};
use smallvec::SmallVec;

use self::datagram::Datagrams;
pub(crate) use self::datagram::Received;
use self::local::Local;
use self::option::Options;
pub use self::stream::Ended;
use self::stream::{Listener, Stream};
pub(crate) use self::timeout::Expiry;
use self::tls::{TlsOutcome, TlsServers};
use super::error;
use super::packet::{Packet, Payload};

new_key_type! {
    /// Identifies a socket on its machine. Ids are never reused.
    pub(crate) struct SocketId;
}

/// The type of a socket.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize, serde::Deserialize,
)]
pub enum Kind {
    /// A byte stream, such as TCP.
    Stream,
    /// Separate messages, such as UDP.
    Datagram,
}

/// An address family.
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub enum Family {
    /// IPv4.
    V4,
    /// IPv6, which includes IPv4 unless `IPV6_V6ONLY` is set.
    V6,
    /// Unix sockets.
    Unix,
}

/// Socket buffer sizes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Capacity {
    /// The number of bytes that a connection accepts before the peer reads them. The last segment
    /// may exceed this.
    pub stream_bytes: usize,
    /// The length of a socket's datagram queue. Further datagrams are dropped.
    pub datagrams: usize,
}

impl Default for Capacity {
    /// Roughly the defaults of Linux.
    fn default() -> Self {
        Self { stream_bytes: 2 << 20, datagrams: 256 }
    }
}

/// All sockets of a machine.
#[derive(Debug, Default)]
pub(crate) struct Sockets {
    capacity: Capacity,
    addresses: Vec<IpAddr>,
    all: SlotMap<SocketId, Socket>,
    /// The sockets that are bound to each port.
    bound: BTreeMap<(Kind, u16), SmallVec<[SocketId; 1]>>,
    connections: BTreeMap<Ends, SocketId>,
    /// The names of Unix sockets.
    names: BTreeMap<local::Name, SocketId>,
    next_port: u16,
    next_connection: u32,
    /// The connections with data or a `FIN` to send.
    unsent: Vec<SocketId>,
    outgoing: Vec<Packet>,
    /// The description indices of sockets whose readiness has changed.
    changed: VecDeque<usize>,
    /// Deadlines that the world has yet to schedule.
    requested_timers: Vec<(u64, SocketId)>,
    now_ns: u64,
    has_short_writes: bool,
    pub(crate) tls_servers: TlsServers,
    /// The outcomes that the world has yet to collect, each with its server.
    pub(crate) tls_outcomes: Vec<(usize, TlsOutcome)>,
}

/// The two ends of a connection. The ports come first, because they usually decide a comparison.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Ends {
    own_port: u16,
    peer_port: u16,
    own: IpAddr,
    peer: IpAddr,
}

impl Ends {
    fn new(own: SocketAddr, peer: SocketAddr) -> Self {
        Self { own_port: own.port(), peer_port: peer.port(), own: own.ip(), peer: peer.ip() }
    }
}

#[derive(Debug)]
struct Socket {
    family: Family,
    /// The local address, once it is bound.
    local: Option<SocketAddr>,
    /// The address that it was bound to explicitly, which outlasts a failed `connect`.
    bound_as: Option<SocketAddr>,
    /// The address to which it is connected.
    peer: Option<SocketAddr>,
    options: Options,
    state: State,
    /// The pending error, which the next call returns.
    error: Option<i32>,
    /// The index of its description, if it has a descriptor.
    watched_as: Option<usize>,
    readers: Waiting,
    writers: Waiting,
}

/// The tasks that wait for a socket. There is rarely more than one.
type Waiting = SmallVec<[Waker; 1]>;

#[derive(Debug)]
enum State {
    /// Neither connected nor listening.
    Unconnected,
    Listener(Listener),
    Stream(Stream),
    Datagrams(Datagrams),
    Local(Local),
}

/// The directions that `shutdown` has ended, on a socket other than TCP's.
#[derive(Clone, Copy, Default, Debug)]
struct Shutdown {
    reads: bool,
    writes: bool,
}

impl Shutdown {
    fn add(&mut self, ended: Ended) {
        self.reads |= ended != Ended::Writes;
        self.writes |= ended != Ended::Reads;
    }

    /// The readiness of a writable socket in this state.
    fn ready(self, has_input: bool) -> Ready {
        Ready {
            is_readable: has_input || self.reads,
            is_writable: true,
            peer_has_ended: self.reads,
            is_over: self.reads && self.writes,
            has_failed: false,
        }
    }
}

/// The kind of readiness that a task waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Direction {
    Read,
    Write,
}

/// The readiness of a socket.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of `poll`")]
pub(crate) struct Ready {
    /// A read would return data or end of file, or a connection can be accepted.
    pub(crate) is_readable: bool,
    /// A write would accept data or fail, or a pending connection has been established.
    pub(crate) is_writable: bool,
    /// The peer, or a `shutdown`, has ended the incoming direction.
    pub(crate) peer_has_ended: bool,
    /// Both directions have ended.
    pub(crate) is_over: bool,
    pub(crate) has_failed: bool,
}

impl Sockets {
    /// The start of the ephemeral port range.
    const FIRST_EPHEMERAL: u16 = 49_152;

    pub(crate) fn new(addresses: Vec<IpAddr>, capacity: Capacity) -> Self {
        Self { capacity, addresses, next_port: Self::FIRST_EPHEMERAL, ..Self::default() }
    }

    /// Sets the time and the fault that apply to the following calls.
    pub(crate) fn set_conditions(&mut self, now_ns: u64, has_short_writes: bool) {
        (self.now_ns, self.has_short_writes) = (now_ns, has_short_writes);
    }

    /// Drops all sockets without notifying their peers.
    pub(crate) fn lose_power(&mut self) {
        let Self { next_port, next_connection, .. } = *self;
        // Keep the counters and slot versions, so that later ports, connections and ids differ from
        // earlier ones.
        let mut all = std::mem::take(&mut self.all);
        all.clear();
        *self = Self { all, next_port, next_connection, ..self.emptied() };
    }

    /// A table with the same settings and no sockets.
    fn emptied(&self) -> Self {
        let tls_servers = self.tls_servers.clone();
        Self { tls_servers, ..Self::new(self.addresses.clone(), self.capacity) }
    }

    /// `socket`.
    pub(crate) fn open(&mut self, kind: Kind, family: Family) -> SocketId {
        let state = match kind {
            _ if family == Family::Unix => State::Local(Local::new(kind)),
            Kind::Stream => State::Unconnected,
            Kind::Datagram => State::Datagrams(Datagrams::default()),
        };
        self.all.insert(Socket::new(family, state))
    }

    fn get(&mut self, id: SocketId) -> io::Result<&mut Socket> {
        self.all.get_mut(id).ok_or_else(|| error(EBADF))
    }

    /// `close`. A connection lingers until its peer has closed too.
    pub(crate) fn close(&mut self, id: SocketId) {
        let Some(socket) = self.all.get_mut(id) else { return };
        socket.watched_as = None;
        (socket.readers, socket.writers) = Default::default();
        match &socket.state {
            State::Stream(_) => self.close_stream(id),
            State::Listener(_) => {
                self.stop_listening(id);
                self.remove(id);
            }
            State::Local(_) => self.close_local(id, true),
            State::Unconnected | State::Datagrams(_) => self.remove(id),
        }
    }

    /// Removes the whole table, and leaves an empty one.
    pub(crate) fn take(&mut self) -> Self {
        std::mem::replace(self, self.emptied())
    }

    /// Closes every socket, as the kernel does when their process ends.
    pub(crate) fn close_all(&mut self) {
        let mut ids: Vec<_> = self.all.keys().collect();
        // Listeners go first, because they reset the connections that were never accepted.
        // The ids themselves depend on the order in which an earlier process was dropped.
        ids.sort_by_key(|id| {
            self.all.get(*id).map(|Socket { state, local, peer, .. }| {
                (!matches!(state, State::Listener(_)), *local, *peer)
            })
        });
        for id in ids {
            self.close(id);
        }
    }

    /// Removes a socket, and frees its port and addresses.
    fn remove(&mut self, id: SocketId) {
        self.forget_ends(id);
        self.release_port(id);
        self.all.remove(id);
    }

    /// Frees the pair of addresses of a connection, unless a newer connection has taken it.
    fn forget_ends(&mut self, id: SocketId) {
        if let Some(&Socket { local: Some(local), peer: Some(peer), .. }) = self.all.get(id)
            && let Entry::Occupied(known) = self.connections.entry(Ends::new(local, peer))
            && *known.get() == id
        {
            known.remove();
        }
    }

    /// The machine's addresses, the primary one first.
    pub(crate) fn addresses(&self) -> &[IpAddr] {
        &self.addresses
    }

    pub(crate) fn kind(&mut self, id: SocketId) -> io::Result<Kind> {
        Ok(self.get(id)?.kind())
    }

    pub(crate) fn family(&mut self, id: SocketId) -> io::Result<Family> {
        Ok(self.get(id)?.family)
    }

    pub(crate) fn is_listening(&mut self, id: SocketId) -> io::Result<bool> {
        Ok(self.get(id)?.is_listening())
    }

    /// `getsockname`. An unbound socket has the wildcard address.
    pub(crate) fn local_address(&mut self, id: SocketId) -> io::Result<SocketAddr> {
        let socket = self.get(id)?;
        let local = socket.local.unwrap_or_else(|| SocketAddr::new(socket.family.wildcard(), 0));
        Ok(socket.to_user_address(local))
    }

    /// `getpeername`.
    pub(crate) fn peer_address(&mut self, id: SocketId) -> io::Result<SocketAddr> {
        let socket = self.get(id)?;
        let is_open = match &socket.state {
            State::Stream(stream) => stream.has_peer(),
            State::Datagrams(_) => true,
            State::Unconnected | State::Listener(_) | State::Local(_) => false,
        };
        let mut peer = socket.peer.filter(|_| is_open).ok_or_else(|| error(ENOTCONN))?;
        if let State::Stream(stream) = &socket.state {
            peer.set_port(stream.dialled_port().unwrap_or(peer.port()));
        }
        Ok(socket.to_user_address(peer))
    }

    pub(crate) fn ready(&self, id: SocketId) -> Ready {
        let Some(socket) = self.all.get(id) else { return Ready::default() };
        let ready = match &socket.state {
            State::Unconnected => Ready { is_writable: true, is_over: true, ..Ready::default() },
            State::Listener(listener) => {
                Ready { is_readable: listener.has_connections(), ..Ready::default() }
            }
            State::Stream(stream) => stream.ready(&self.capacity),
            State::Datagrams(datagrams) => datagrams.ready(),
            State::Local(local) => self.local_ready(local),
        };
        Ready { has_failed: socket.error.is_some(), ..ready }
    }

    /// Registers a waker for the socket's next change in `direction`.
    pub(crate) fn wait(&mut self, id: SocketId, direction: Direction, waker: &Waker) {
        let Some(socket) = self.all.get_mut(id) else { return waker.wake_by_ref() };
        let waiting = match direction {
            Direction::Read => &mut socket.readers,
            Direction::Write => &mut socket.writers,
        };
        if !waiting.iter().any(|known| known.will_wake(waker)) {
            waiting.push(waker.clone());
        }
    }

    /// Reports the socket's changes under the description index `index`.
    pub(crate) fn watch(&mut self, id: SocketId, index: usize) {
        if let Some(socket) = self.all.get_mut(id) {
            socket.watched_as = Some(index);
        }
    }

    /// Takes the description index of the next socket that has changed.
    pub(crate) fn next_changed(&mut self) -> Option<usize> {
        self.changed.pop_front()
    }

    /// Notifies the tasks and the descriptor that wait for a socket.
    fn notify(&mut self, id: SocketId, directions: &[Direction]) {
        let Some(socket) = self.all.get_mut(id) else { return };
        self.changed.extend(socket.watched_as);
        for direction in directions {
            let waiting = match direction {
                Direction::Read => &mut socket.readers,
                Direction::Write => &mut socket.writers,
            };
            for waker in waiting.drain(..) {
                waker.wake();
            }
        }
    }

    /// Handles an incoming packet.
    pub(crate) fn deliver(&mut self, packet: Packet) {
        match packet.payload {
            Payload::Segment(_) => self.deliver_segment(packet),
            Payload::Datagram(_) => self.deliver_datagram(packet),
            Payload::Unreachable => self.deliver_unreachable(&packet),
        }
    }

    /// Whether any packet may be waiting to leave.
    pub(crate) fn has_outgoing(&self) -> bool {
        !(self.outgoing.is_empty() && self.unsent.is_empty())
    }

    /// Moves all outgoing packets to `packets`, in order.
    pub(crate) fn take_outgoing(&mut self, packets: &mut Vec<Packet>) {
        let mut unsent = std::mem::take(&mut self.unsent);
        for id in unsent.drain(..) {
            self.send_written(id);
        }
        self.unsent = unsent; // Still empty, so reuse the allocation.
        packets.append(&mut self.outgoing);
    }
}

impl Socket {
    fn new(family: Family, state: State) -> Self {
        Self {
            family,
            local: None,
            bound_as: None,
            peer: None,
            options: Options::default(),
            state,
            error: None,
            watched_as: None,
            readers: Waiting::new(),
            writers: Waiting::new(),
        }
    }

    fn is_listening(&self) -> bool {
        match &self.state {
            State::Local(local) => local.is_listening(),
            state => matches!(state, State::Listener(_)),
        }
    }

    /// Converts an internal address to the socket's family. An IPv6 socket sees IPv4 addresses as
    /// mapped ones.
    fn to_user_address(&self, address: SocketAddr) -> SocketAddr {
        match (self.family, address) {
            (Family::V6, SocketAddr::V4(v4)) => {
                SocketAddr::new(v4.ip().to_ipv6_mapped().into(), v4.port())
            }
            _ => address,
        }
    }
}

/// Converts an IPv4-mapped address to IPv4.
fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}
