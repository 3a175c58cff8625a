//! Unix sockets.
//!
//! As on Linux, they use no packets: a call changes the peer's state before it returns.

use std::cell::OnceCell;
use std::collections::VecDeque;
use std::io::{self, IoSlice, IoSliceMut};
use std::rc::Rc;

use bytes::Bytes;
use libc::{
    EADDRINUSE, EAFNOSUPPORT, EAGAIN, ECONNREFUSED, ECONNRESET, EINVAL, EISCONN, EMSGSIZE,
    ENOTCONN, EOPNOTSUPP, EPERM, EPIPE, EPROTOTYPE,
};

use super::buffer::{fill, gather, take};
use super::{Direction, Ended, Family, Kind, Ready, Shutdown, SocketId, Sockets, State, error};

/// Linux's default send buffer, less its overhead.
const DATAGRAM_BYTES_MAX: usize = 212_960;

/// The key under which a bound socket is found.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Name {
    /// The inode of a socket file.
    File(u64),
    Abstract(Vec<u8>),
}

impl Name {
    fn new(path: &[u8], file: Option<u64>) -> Self {
        file.map_or_else(|| Self::Abstract(path.to_vec()), Self::File)
    }
}

/// The path given to `bind`. Peers and queued datagrams still report it after the socket is closed.
#[derive(Clone, Default, Debug)]
struct Path(Rc<OnceCell<Vec<u8>>>);

impl Path {
    fn to_vec(&self) -> Vec<u8> {
        self.0.get().cloned().unwrap_or_default()
    }
}

/// The state of a Unix socket.
#[derive(Debug)]
pub(super) struct Local {
    pub(super) kind: Kind,
    path: Path,
    name: Option<Name>,
    /// The peer may have been closed since.
    peer: Option<(SocketId, Path)>,
    shutdown: Shutdown,
    received: VecDeque<Bytes>,
    received_bytes: usize,
    /// The sender of each datagram in `received`.
    senders: VecDeque<Path>,
    /// Set once the socket listens.
    backlog: Option<usize>,
    unaccepted: VecDeque<SocketId>,
    /// The sockets that found this one's backlog or datagram queue full.
    blocked: Vec<SocketId>,
    /// Whether this socket is in another's `blocked`.
    is_blocked: bool,
}

impl Local {
    pub(super) fn new(kind: Kind) -> Self {
        Self {
            kind,
            path: Path::default(),
            name: None,
            peer: None,
            shutdown: Shutdown::default(),
            received: VecDeque::new(),
            received_bytes: 0,
            senders: VecDeque::new(),
            backlog: None,
            unaccepted: VecDeque::new(),
            blocked: Vec::new(),
            is_blocked: false,
        }
    }

    pub(super) fn is_listening(&self) -> bool {
        self.backlog.is_some()
    }

    pub(super) fn is_connected_stream(&self) -> bool {
        self.kind == Kind::Stream && self.peer.is_some()
    }

    /// `FIONREAD`.
    pub(super) fn readable_bytes(&self) -> io::Result<usize> {
        match self.kind {
            _ if self.is_listening() => Err(error(EINVAL)),
            Kind::Stream => Ok(self.received_bytes),
            Kind::Datagram => Ok(self.received.front().map_or(0, Bytes::len)),
        }
    }

    fn peer_id(&self) -> Option<SocketId> {
        self.peer.as_ref().map(|(id, _)| *id)
    }

    /// A connected datagram socket refuses all senders but its peer.
    fn admits(&self, sender: SocketId) -> bool {
        self.peer_id().is_none_or(|peer| peer == sender)
    }
}

impl Sockets {
    fn local(&mut self, id: SocketId) -> io::Result<&mut Local> {
        match &mut self.get(id)?.state {
            State::Local(local) => Ok(local),
            _ => Err(error(EAFNOSUPPORT)),
        }
    }

    /// `socketpair`.
    pub(crate) fn pair(&mut self, kind: Kind) -> io::Result<(SocketId, SocketId)> {
        let (one, other) = (self.open(kind, Family::Unix), self.open(kind, Family::Unix));
        self.set_peer(one, other)?;
        self.set_peer(other, one)?;
        Ok((one, other))
    }

    fn set_peer(&mut self, id: SocketId, peer: SocketId) -> io::Result<()> {
        let path = self.local(peer)?.path.clone();
        self.local(id)?.peer = Some((peer, path));
        Ok(())
    }

    /// Fails unless the socket can be bound to a path.
    pub(crate) fn check_unnamed(&mut self, id: SocketId) -> io::Result<()> {
        if self.local(id)?.path.0.get().is_some() { Err(error(EINVAL)) } else { Ok(()) }
    }

    /// `bind` to a new socket file or an abstract name. An empty path selects a free abstract name.
    pub(crate) fn bind_path(
        &mut self,
        id: SocketId,
        path: &[u8],
        file: Option<u64>,
    ) -> io::Result<()> {
        let mut path = path.to_vec();
        if path.is_empty() {
            let mut names = (0..=0xf_ffff).map(|number| format!("\0{number:05x}").into_bytes());
            let free = names.find(|name| !self.names.contains_key(&Name::new(name, None)));
            path = free.ok_or_else(|| error(EADDRINUSE))?;
        }
        let name = Name::new(&path, file);
        if self.names.contains_key(&name) {
            return Err(error(EADDRINUSE));
        }
        let local = self.local(id)?;
        local.path.0.set(path).map_err(|_| error(EINVAL))?;
        local.name = Some(name.clone());
        self.names.insert(name, id);
        Ok(())
    }

    /// The socket that `sender` reaches at a socket file or an abstract name.
    pub(crate) fn at_path(
        &mut self,
        sender: SocketId,
        path: &[u8],
        file: Option<u64>,
    ) -> io::Result<SocketId> {
        let kind = self.local(sender)?.kind;
        let target = *self.names.get(&Name::new(path, file)).ok_or_else(|| error(ECONNREFUSED))?;
        if kind != self.kind(target)? {
            return Err(error(if file.is_some() { EPROTOTYPE } else { ECONNREFUSED }));
        }
        Ok(target)
    }

    /// `getsockname`. The path of an unbound socket is empty.
    pub(crate) fn local_path(&mut self, id: SocketId) -> io::Result<Vec<u8>> {
        Ok(self.local(id)?.path.to_vec())
    }

    /// `getpeername`.
    pub(crate) fn peer_path(&mut self, id: SocketId) -> io::Result<Vec<u8>> {
        let peer = self.local(id)?.peer.as_ref();
        peer.map(|(_, path)| path.to_vec()).ok_or_else(|| error(ENOTCONN))
    }

    pub(super) fn listen_local(&mut self, id: SocketId, backlog: usize) -> io::Result<()> {
        let local = self.local(id)?;
        if local.kind == Kind::Datagram {
            return Err(error(EOPNOTSUPP));
        }
        if local.name.is_none() || local.peer.is_some() {
            return Err(error(EINVAL));
        }
        local.backlog = Some(backlog);
        self.unblock_senders(id);
        Ok(())
    }

    /// `connect`. It fails with `EAGAIN` while the listener's backlog is full.
    pub(crate) fn connect_local(&mut self, id: SocketId, target: SocketId) -> io::Result<()> {
        let listener = self.local(target)?;
        if listener.kind == Kind::Datagram {
            if !listener.admits(id) {
                return Err(error(EPERM));
            }
            if self.local(id)?.peer_id() != Some(target) {
                self.disconnect_local(id)?;
            }
            return self.set_peer(id, target);
        }
        let backlog = listener.backlog.filter(|_| !listener.shutdown.reads);
        if listener.unaccepted.len() > backlog.ok_or_else(|| error(ECONNREFUSED))? {
            return Err(self.block_sender(id, target));
        }
        let path = listener.path.clone();
        let local = self.local(id)?;
        if local.peer.is_some() || local.is_listening() {
            return Err(error(if local.is_listening() { EINVAL } else { EISCONN }));
        }
        local.is_blocked = false;
        let accepted = self.open(Kind::Stream, Family::Unix);
        self.local(accepted)?.path = path;
        self.set_peer(accepted, id)?;
        self.set_peer(id, accepted)?;
        self.local(target)?.unaccepted.push_back(accepted);
        self.notify(target, &[Direction::Read]);
        Ok(())
    }

    /// A datagram socket leaves its peer, and discards the datagrams that it has not read.
    pub(super) fn disconnect_local(&mut self, id: SocketId) -> io::Result<()> {
        let local = self.local(id)?;
        let Some((peer, _)) = local.peer.take() else { return Ok(()) };
        if local.received.is_empty() {
            return Ok(());
        }
        (local.received, local.received_bytes, local.senders) = Default::default();
        self.unblock_senders(id);
        if self.local(peer).is_ok_and(|peer| peer.peer_id() == Some(id)) {
            self.get(peer)?.error = Some(ECONNRESET);
            self.notify(peer, &[Direction::Read, Direction::Write]);
        }
        Ok(())
    }

    /// `accept`.
    pub(crate) fn accept_local(&mut self, id: SocketId) -> io::Result<SocketId> {
        let local = self.local(id)?;
        let accepted = match local.unaccepted.pop_front() {
            Some(accepted) => accepted,
            None if local.kind == Kind::Datagram => return Err(error(EOPNOTSUPP)),
            None => return Err(error(if local.is_listening() { EAGAIN } else { EINVAL })),
        };
        self.unblock_senders(id);
        Ok(accepted)
    }

    /// `send` on a stream.
    pub(crate) fn send_local(
        &mut self,
        id: SocketId,
        buffers: &[IoSlice<'_>],
    ) -> io::Result<usize> {
        let capacity = self.capacity.stream_bytes;
        let local = self.local(id)?;
        let peer_id = local.peer_id().ok_or_else(|| error(ENOTCONN))?;
        if local.shutdown.writes {
            return Err(error(EPIPE));
        }
        let wanted: usize = buffers.iter().map(|buffer| buffer.len()).sum();
        if wanted == 0 {
            return Ok(0);
        }
        let peer = self.local(peer_id).ok().filter(|peer| !peer.shutdown.reads);
        let peer = peer.ok_or_else(|| error(EPIPE))?;
        let length = wanted.min(capacity.saturating_sub(peer.received_bytes));
        if length == 0 {
            return Err(error(EAGAIN));
        }
        peer.received.push_back(gather(buffers, length));
        peer.received_bytes += length;
        self.notify(peer_id, &[Direction::Read]);
        Ok(length)
    }

    /// `sendto`, or `send` to the peer. It fails with `EAGAIN` while the receiver's queue is full.
    pub(crate) fn send_local_datagram(
        &mut self,
        id: SocketId,
        buffers: &[IoSlice<'_>],
        target: Option<io::Result<SocketId>>,
    ) -> io::Result<usize> {
        let length = buffers.iter().map(|buffer| buffer.len()).sum();
        if length > DATAGRAM_BYTES_MAX {
            return Err(error(EMSGSIZE));
        }
        if let Some(failure) = self.take_error(id)? {
            return Err(failure);
        }
        let capacity = self.capacity.datagrams;
        let local = self.local(id)?;
        if local.shutdown.writes {
            return Err(error(EPIPE));
        }
        let sender = local.path.clone();
        let target = target.transpose()?.or(local.peer_id()).ok_or_else(|| error(ENOTCONN))?;
        let Ok(receiver) = self.local(target) else {
            self.disconnect_local(id)?;
            return Err(error(ECONNREFUSED));
        };
        if !receiver.admits(id) {
            return Err(error(EPERM));
        }
        if receiver.shutdown.reads {
            return Err(error(EPIPE));
        }
        if receiver.received.len() >= capacity {
            return Err(self.block_sender(id, target));
        }
        receiver.received.push_back(gather(buffers, length));
        receiver.received_bytes += length;
        receiver.senders.push_back(sender);
        self.local(id)?.is_blocked = false;
        self.notify(target, &[Direction::Read]);
        Ok(length)
    }

    /// `recv` on a stream.
    pub(crate) fn receive_local(
        &mut self,
        id: SocketId,
        buffers: &mut [IoSliceMut<'_>],
        peek: bool,
    ) -> io::Result<usize> {
        let local = self.local(id)?;
        let peer_id = local.peer_id().ok_or_else(|| error(EINVAL))?;
        if local.received.is_empty() && buffers.iter().any(|buffer| !buffer.is_empty()) {
            let otherwise = if local.shutdown.reads { Ok(0) } else { Err(error(EAGAIN)) };
            return self.take_error(id)?.map_or(otherwise, Err);
        }
        let length = fill(buffers, local.received.iter());
        if !peek {
            take(&mut local.received, length);
            local.received_bytes -= length;
            self.notify(peer_id, &[Direction::Write]);
        }
        Ok(length)
    }

    /// `recvfrom`: the number of bytes copied, the datagram's length, and its sender's path.
    pub(crate) fn receive_local_datagram(
        &mut self,
        id: SocketId,
        buffers: &mut [IoSliceMut<'_>],
        peek: bool,
    ) -> io::Result<(usize, usize, Vec<u8>)> {
        if let Some(failure) = self.take_error(id)? {
            return Err(failure);
        }
        let local = self.local(id)?;
        let next = local.received.front().zip(local.senders.front());
        let (bytes, sender) = next.ok_or_else(|| error(EAGAIN))?;
        let received = (fill(buffers, std::iter::once(bytes)), bytes.len(), sender.to_vec());
        if !peek {
            local.received_bytes -= bytes.len();
            local.received.pop_front();
            local.senders.pop_front();
            self.unblock_senders(id);
        }
        Ok(received)
    }

    /// `shutdown`. On a stream it also ends the opposite direction of the peer.
    pub(super) fn end_local(&mut self, id: SocketId, ended: Ended) -> io::Result<()> {
        let local = self.local(id)?;
        local.shutdown.add(ended);
        if let Some(peer_id) = local.peer_id().filter(|_| local.kind == Kind::Stream)
            && let Ok(peer) = self.local(peer_id)
        {
            peer.shutdown.add(match ended {
                Ended::Reads => Ended::Writes,
                Ended::Writes => Ended::Reads,
                Ended::Both => Ended::Both,
            });
            self.notify(peer_id, &[Direction::Read, Direction::Write]);
        }
        self.unblock_senders(id);
        self.notify(id, &[Direction::Read, Direction::Write]);
        Ok(())
    }

    /// `close`. The peer of a stream is reset if data was unread, or if it was never accepted.
    pub(super) fn close_local(&mut self, id: SocketId, was_accepted: bool) {
        let _ = self.end_local(id, Ended::Both);
        let Some(State::Local(local)) = self.all.remove(id).map(|socket| socket.state) else {
            return;
        };
        if let Some(name) = &local.name {
            self.names.remove(name);
        }
        if local.kind == Kind::Stream
            && (!was_accepted || !local.received.is_empty())
            && let Some(peer) = local.peer_id().and_then(|peer| self.all.get_mut(peer))
        {
            peer.error = Some(ECONNRESET);
        }
        for connection in local.unaccepted {
            self.close_local(connection, false);
        }
    }

    pub(super) fn local_ready(&self, local: &Local) -> Ready {
        let peer = local.peer_id().and_then(|peer| self.all.get(peer));
        let is_full = local.kind == Kind::Stream
            && peer.is_some_and(|peer| {
                let capacity = self.capacity.stream_bytes;
                matches!(&peer.state, State::Local(peer) if peer.received_bytes >= capacity)
            });
        let is_unconnected =
            local.kind == Kind::Stream && local.peer.is_none() && !local.is_listening();
        let mut ready =
            local.shutdown.ready(!local.received.is_empty() || !local.unaccepted.is_empty());
        ready.is_writable =
            !local.is_listening() && (local.shutdown.writes || !(is_full || local.is_blocked));
        // A hangup would wake a blocking `connect` before the backlog has room.
        ready.is_over |= is_unconnected && !local.is_blocked;
        ready
    }

    /// Makes `sender` unwritable until `receiver` has room, and returns `EAGAIN`.
    fn block_sender(&mut self, sender: SocketId, receiver: SocketId) -> io::Error {
        if let Ok(local) = self.local(sender) {
            local.is_blocked = true;
        }
        if let Ok(local) = self.local(receiver)
            && !local.blocked.contains(&sender)
        {
            local.blocked.push(sender);
        }
        error(EAGAIN)
    }

    fn unblock_senders(&mut self, receiver: SocketId) {
        let Ok(local) = self.local(receiver) else { return };
        for sender in std::mem::take(&mut local.blocked) {
            if let Ok(local) = self.local(sender) {
                local.is_blocked = false;
                self.notify(sender, &[Direction::Write]);
            }
        }
    }
}
