//! The sockets of a machine: TCP, UDP, and those of Unix.
//!
//! Calls never wait. What would have to wait fails with `EAGAIN`, and whoever is interested is told when it is
//! worth another try: by a [`Waker`], or through the [descriptor](super::descriptor) that stands for the
//! socket. What is to be sent is [taken](Sockets::take_outgoing) by whoever runs the network.
//!
//! Made for this world, where connections keep their order and lose nothing. So there is no retransmission,
//! no congestion, no `TIME_WAIT`. What remains is what applications see of a connection: the handshake, both
//! ends of both directions, resets, and a writer that is held back by a reader.
//!
//! * [`timeout`]: giving up on a silent peer.
//! * [`stream`]: connections. [`datagram`]: messages. [`binding`]: addresses and ports.
//! * [`local`]: Unix sockets.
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
use super::error;
use super::packet::{Packet, Payload};

new_key_type! {
    /// Which socket, on its machine. No two have had the same.
    pub(crate) struct SocketId;
}

/// What a socket carries.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    /// Bytes over a connection: TCP.
    Stream,
    /// Messages, each on its own: UDP.
    Datagram,
}

/// The addresses that a socket can have.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Family {
    /// IPv4.
    V4,
    /// IPv6, and IPv4 as well, unless told otherwise.
    V6,
    /// Paths, within a machine.
    Unix,
}

/// Socket buffer sizes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Capacity {
    /// How many bytes can be written to a connection that its other end has not read. The last segment may
    /// go beyond that.
    pub stream_bytes: usize,
    /// How many datagrams wait for their reader; the next ones are lost.
    pub datagrams: usize,
}

impl Default for Capacity {
    /// About what Linux has without being told anything.
    fn default() -> Self {
        Self { stream_bytes: 2 << 20, datagrams: 256 }
    }
}

/// All sockets of a machine.
#[derive(Debug)]
pub(crate) struct Sockets {
    capacity: Capacity,
    addresses: Vec<IpAddr>,
    all: SlotMap<SocketId, Socket>,
    /// Those that have a port for themselves.
    bound: BTreeMap<(Kind, u16), SmallVec<[SocketId; 1]>>,
    connections: BTreeMap<Ends, SocketId>,
    /// The names of Unix sockets.
    names: BTreeMap<local::Name, SocketId>,
    next_port: u16,
    next_connection: u32,
    /// Connections with data, or an end, that have not left.
    unsent: Vec<SocketId>,
    outgoing: Vec<Packet>,
    /// Which descriptors stand for sockets that something has happened to.
    changed: VecDeque<usize>,
    /// Deadlines that the world has yet to schedule.
    requested_timers: Vec<(u64, SocketId)>,
    now_ns: u64,
    has_short_writes: bool,
}

/// The two ends of a connection. The ports come first: they seldom leave anything to compare.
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
    /// Its own address, once it has one.
    local: Option<SocketAddr>,
    /// The address that it was bound to explicitly, which outlasts a failed `connect`.
    bound_as: Option<SocketAddr>,
    /// To whom it is connected.
    peer: Option<SocketAddr>,
    options: Options,
    what: What,
    /// Why the next call fails.
    error: Option<i32>,
    /// The place of the descriptor through which somebody waits for it.
    watched_as: Option<usize>,
    readers: Waiting,
    writers: Waiting,
}

/// Who waits for a socket: hardly ever more than one.
type Waiting = SmallVec<[Waker; 1]>;

#[derive(Debug)]
enum What {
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
            to_read: has_input || self.reads,
            to_write: true,
            peer_has_ended: self.reads,
            is_over: self.reads && self.writes,
            has_failed: false,
        }
    }
}

/// What somebody waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Direction {
    Read,
    Write,
}

/// What can be done with a socket without waiting.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a flag of `poll`")]
pub(crate) struct Ready {
    /// A read gives data or an end; or a connection can be accepted.
    pub(crate) to_read: bool,
    /// A write takes data, or gives an error; or a connection is there that was asked for.
    pub(crate) to_write: bool,
    /// The peer, or a `shutdown`, has ended the incoming direction.
    pub(crate) peer_has_ended: bool,
    /// Both directions have ended.
    pub(crate) is_over: bool,
    pub(crate) has_failed: bool,
}

impl Sockets {
    /// The first port of those that are given to who does not ask for one.
    const FIRST_EPHEMERAL: u16 = 49_152;

    /// Those of a machine with these addresses.
    pub(crate) fn new(addresses: Vec<IpAddr>, capacity: Capacity) -> Self {
        Self {
            capacity,
            addresses,
            all: SlotMap::default(),
            bound: BTreeMap::new(),
            connections: BTreeMap::new(),
            names: BTreeMap::new(),
            next_port: Self::FIRST_EPHEMERAL,
            next_connection: 0,
            unsent: Vec::new(),
            outgoing: Vec::new(),
            changed: VecDeque::new(),
            requested_timers: Vec::new(),
            now_ns: 0,
            has_short_writes: false,
        }
    }

    /// Sets the time and the fault that apply to the following calls.
    pub(crate) fn set_conditions(&mut self, now_ns: u64, has_short_writes: bool) {
        (self.now_ns, self.has_short_writes) = (now_ns, has_short_writes);
    }

    /// All sockets are gone, and nobody is told: the power is off.
    pub(crate) fn lose_power(&mut self) {
        let Self { next_port, next_connection, .. } = *self;
        let addresses = std::mem::take(&mut self.addresses);
        // Nobody mistakes what comes later for what was before.
        let mut all = std::mem::take(&mut self.all);
        all.clear();
        *self = Self { all, next_port, next_connection, ..Self::new(addresses, self.capacity) };
    }

    /// `socket`.
    pub(crate) fn open(&mut self, kind: Kind, family: Family) -> SocketId {
        let what = match kind {
            _ if family == Family::Unix => What::Local(Local::new(kind)),
            Kind::Stream => What::Unconnected,
            Kind::Datagram => What::Datagrams(Datagrams::default()),
        };
        self.all.insert(Socket::new(family, what))
    }

    fn get(&mut self, id: SocketId) -> io::Result<&mut Socket> {
        self.all.get_mut(id).ok_or_else(|| error(EBADF))
    }

    /// `close`: the process wants nothing more of it. A connection lives on until its other end knows that.
    pub(crate) fn close(&mut self, id: SocketId) {
        let Some(socket) = self.all.get_mut(id) else { return };
        socket.watched_as = None;
        (socket.readers, socket.writers) = Default::default();
        match &socket.what {
            What::Stream(_) => self.close_stream(id),
            What::Listener(_) => {
                self.stop_listening(id);
                self.remove(id);
            }
            What::Local(_) => self.close_local(id, true),
            What::Unconnected | What::Datagrams(_) => self.remove(id),
        }
    }

    /// Removes the whole table, and leaves an empty one.
    pub(crate) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::new(self.addresses.clone(), self.capacity))
    }

    /// Closes every socket, as the kernel does when their process ends.
    pub(crate) fn close_all(&mut self) {
        let mut ids: Vec<_> = self.all.keys().collect();
        // Listeners go first, because they reset the connections that were never accepted.
        // The ids themselves depend on the order in which an earlier process was dropped.
        ids.sort_by_key(|id| {
            self.all.get(*id).map(|Socket { what, local, peer, .. }| {
                (!matches!(what, What::Listener(_)), *local, *peer)
            })
        });
        for id in ids {
            self.close(id);
        }
    }

    /// Nothing is left of it.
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

    /// The addresses by which others know this machine, the first before all others.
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

    /// `getsockname`: what is not bound has the address of nobody.
    pub(crate) fn local_address(&mut self, id: SocketId) -> io::Result<SocketAddr> {
        let socket = self.get(id)?;
        let local = socket.local.unwrap_or_else(|| SocketAddr::new(socket.family.nobody(), 0));
        Ok(socket.shown(local))
    }

    /// `getpeername`.
    pub(crate) fn peer_address(&mut self, id: SocketId) -> io::Result<SocketAddr> {
        let socket = self.get(id)?;
        let is_open = match &socket.what {
            What::Stream(stream) => stream.has_peer(),
            What::Datagrams(_) => true,
            What::Unconnected | What::Listener(_) | What::Local(_) => false,
        };
        let peer = socket.peer.filter(|_| is_open).ok_or_else(|| error(ENOTCONN))?;
        Ok(socket.shown(peer))
    }

    /// What can be done without waiting.
    pub(crate) fn ready(&self, id: SocketId) -> Ready {
        let Some(socket) = self.all.get(id) else { return Ready::default() };
        let ready = match &socket.what {
            What::Unconnected => Ready { to_write: true, is_over: true, ..Ready::default() },
            What::Listener(listener) => {
                Ready { to_read: listener.has_connections(), ..Ready::default() }
            }
            What::Stream(stream) => stream.ready(&self.capacity),
            What::Datagrams(datagrams) => datagrams.ready(),
            What::Local(local) => self.local_ready(local),
        };
        Ready { has_failed: socket.error.is_some(), ..ready }
    }

    /// Wakes somebody when it is worth another try.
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

    /// From now on the descriptor at this place is named when something happens to the socket.
    pub(crate) fn watch(&mut self, id: SocketId, place: usize) {
        if let Some(socket) = self.all.get_mut(id) {
            socket.watched_as = Some(place);
        }
    }

    /// The next descriptor of a socket that something has happened to.
    pub(crate) fn next_changed(&mut self) -> Option<usize> {
        self.changed.pop_front()
    }

    /// Something has happened that somebody may be waiting for.
    fn tell(&mut self, id: SocketId, directions: &[Direction]) {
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

    /// A packet arrives that is for this machine.
    pub(crate) fn deliver(&mut self, packet: Packet) {
        match packet.payload {
            Payload::Segment(_) => self.deliver_segment(packet),
            Payload::Datagram(_) => self.deliver_datagram(packet),
            Payload::Unreachable => self.deliver_unreachable(&packet),
        }
    }

    /// Whether there is something to send.
    pub(crate) fn has_outgoing(&self) -> bool {
        !(self.outgoing.is_empty() && self.unsent.is_empty())
    }

    /// Takes all that is to be sent, in the order in which it leaves.
    pub(crate) fn take_outgoing(&mut self, packets: &mut Vec<Packet>) {
        let mut unsent = std::mem::take(&mut self.unsent);
        for id in unsent.drain(..) {
            self.send_written(id);
        }
        self.unsent = unsent; // Nobody writes meanwhile, and it keeps its allocation.
        packets.append(&mut self.outgoing);
    }
}

impl Socket {
    fn new(family: Family, what: What) -> Self {
        Self {
            family,
            local: None,
            bound_as: None,
            peer: None,
            options: Options::default(),
            what,
            error: None,
            watched_as: None,
            readers: Waiting::new(),
            writers: Waiting::new(),
        }
    }

    fn is_listening(&self) -> bool {
        match &self.what {
            What::Local(local) => local.is_listening(),
            what => matches!(what, What::Listener(_)),
        }
    }

    /// An address as it is shown to who has this socket: one of IPv6 knows IPv4 by mapped addresses.
    fn shown(&self, address: SocketAddr) -> SocketAddr {
        match (self.family, address) {
            (Family::V6, SocketAddr::V4(v4)) => {
                SocketAddr::new(v4.ip().to_ipv6_mapped().into(), v4.port())
            }
            _ => address,
        }
    }
}

/// The same address, always in the same form.
fn canonical(address: SocketAddr) -> SocketAddr {
    SocketAddr::new(address.ip().to_canonical(), address.port())
}
