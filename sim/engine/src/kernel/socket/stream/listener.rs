//! TCP listeners: granting connections, and queueing them for `accept`.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;

use libc::{EAGAIN, EINVAL, EOPNOTSUPP};

use super::{Phase, Stream};
use crate::kernel::error;
use crate::kernel::packet::{Packet, Payload, Signal};
use crate::kernel::socket::{Direction, Ends, Kind, Socket, SocketId, Sockets, State};
use crate::random::{Seed, choose};

/// The queues of a listening socket.
#[derive(Default, Debug)]
pub(in crate::kernel::socket) struct Listener {
    backlog: usize,
    /// Established connections, oldest first.
    connected: VecDeque<SocketId>,
    /// Granted connections that their peers have yet to confirm.
    opening: VecDeque<SocketId>,
    /// Requests that arrived while the backlog was full.
    overflow: VecDeque<Packet>,
}

impl Listener {
    pub(in crate::kernel::socket) fn has_connections(&self) -> bool {
        !self.connected.is_empty()
    }

    /// Linux queues one connection more than the backlog.
    fn has_room(&self) -> bool {
        self.connected.len() + self.opening.len() <= self.backlog
    }

    /// Removes a connection from `opening`, and returns whether it was there.
    fn take_opening(&mut self, id: SocketId) -> bool {
        let index = self.opening.iter().position(|opening| *opening == id);
        index.and_then(|index| self.opening.remove(index)).is_some()
    }
}

impl Sockets {
    /// `listen`.
    pub(crate) fn listen(&mut self, id: SocketId, backlog: usize) -> io::Result<()> {
        match &mut self.get(id)?.state {
            State::Listener(listener) => listener.backlog = backlog,
            State::Unconnected => {
                self.bind_for_listening(id)?;
                self.get(id)?.state = State::Listener(Listener { backlog, ..Listener::default() });
            }
            State::Local(_) => return self.listen_local(id, backlog),
            State::Stream(_) => return Err(error(EINVAL)),
            State::Datagrams(_) => return Err(error(EOPNOTSUPP)),
        }
        Ok(())
    }

    /// `accept`: the next connection and its peer's address.
    pub(crate) fn accept(&mut self, id: SocketId) -> io::Result<(SocketId, SocketAddr)> {
        let accepted = match &mut self.get(id)?.state {
            State::Listener(listener) => listener.connected.pop_front(),
            State::Datagrams(_) => return Err(error(EOPNOTSUPP)),
            _ => return Err(error(EINVAL)),
        };
        let accepted = accepted.ok_or_else(|| error(EAGAIN))?;
        self.grant_next(id);
        let socket = self.get(accepted)?;
        let peer = socket.peer.ok_or_else(|| error(EINVAL))?;
        Ok((accepted, socket.to_user_address(peer)))
    }

    /// Resets the connections that were not accepted. The socket stays bound, and can listen again.
    pub(in crate::kernel::socket) fn stop_listening(&mut self, id: SocketId) {
        let Some(socket) = self.all.get_mut(id) else { return };
        let State::Listener(listener) = &mut socket.state else { return };
        let Listener { connected, overflow, .. } = std::mem::take(listener);
        socket.state = State::Unconnected;
        for connection in connected {
            self.signal(connection, Signal::Reset);
            self.remove(connection);
        }
        self.outgoing.extend(overflow.iter().filter_map(|packet| packet.refusal(Signal::Reset)));
        self.notify(id, &[Direction::Read, Direction::Write]);
    }

    fn listener(&mut self, id: SocketId) -> Option<&mut Listener> {
        match &mut self.all.get_mut(id)?.state {
            State::Listener(listener) => Some(listener),
            _ => None,
        }
    }

    /// Listeners that share an address through `SO_REUSEPORT` divide the peers by a hash, as on Linux.
    fn listener_for(&self, packet: &Packet) -> Option<(SocketId, &Socket)> {
        let mut listeners = self
            .bound_to(Kind::Stream, packet.target)
            .filter(|(_, socket)| matches!(socket.state, State::Listener(_)));
        let first = listeners.next()?;
        let others: Vec<_> = listeners.filter(|(_, other)| other.local == first.1.local).collect();
        if others.is_empty() {
            return Some(first);
        }
        let mut hash = Seed(0).stream(&packet.source.to_string());
        Some(*choose(&mut hash, &[vec![first], others].concat()))
    }

    /// Handles a request for a connection.
    pub(super) fn grant(&mut self, packet: Packet) {
        let listening = self
            .listener_for(&packet)
            .map(|(id, socket)| (id, socket.family, socket.options.clone()));
        let Some((id, family, options)) = listening else {
            return self.outgoing.extend(packet.refusal(Signal::Reset));
        };
        if let Some(listener) = self.listener(id).filter(|listener| !listener.has_room()) {
            return listener.overflow.push_back(packet);
        }
        let Payload::Segment(segment) = packet.payload else { return };
        let (local, peer) = (packet.target, packet.source);
        let state = State::Stream(Stream::new(segment.connection, false, Phase::Granted(id)));
        let granted = self.all.insert(Socket {
            local: Some(local),
            peer: Some(peer),
            options,
            ..Socket::new(family, state)
        });
        if let Some(listener) = self.listener(id) {
            listener.opening.push_back(granted);
        }
        self.connections.insert(Ends::new(local, peer), granted);
        self.signal(granted, Signal::Accept);
    }

    /// Queues a confirmed connection, or resets it if its listener has stopped since the grant.
    pub(super) fn finish_handshake(&mut self, listener: SocketId, id: SocketId) {
        if let Some(listening) = self.listener(listener)
            && listening.take_opening(id)
        {
            listening.connected.push_back(id);
            self.notify(listener, &[Direction::Read]);
        } else {
            self.signal(id, Signal::Reset);
            self.remove(id);
        }
    }

    /// Frees the room of a granted connection that has failed.
    pub(super) fn abort_handshake(&mut self, listener: SocketId, id: SocketId) {
        if self.listener(listener).is_some_and(|listening| listening.take_opening(id)) {
            self.grant_next(listener);
        }
    }

    /// Grants the oldest waiting request, if the backlog has room.
    fn grant_next(&mut self, listener: SocketId) {
        if let Some(listening) = self.listener(listener)
            && listening.has_room()
            && let Some(overflow) = listening.overflow.pop_front()
        {
            let moves = self.listener_for(&overflow).is_some_and(|(other, _)| other != listener);
            self.deliver_segment(overflow);
            if moves {
                self.grant_next(listener);
            }
        }
    }
}
