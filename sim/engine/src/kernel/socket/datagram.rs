//! UDP sockets.

use std::collections::VecDeque;
use std::io::{self, IoSlice, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use bytes::Bytes;
use libc::{EACCES, EAGAIN, ECONNREFUSED, EDESTADDRREQ, EINVAL, EMSGSIZE, ENOTCONN, EPIPE};

use super::buffer::{fill, gather};
use super::{Direction, Ended, Kind, Ready, Shutdown, Socket, SocketId, Sockets, State, error};
use crate::kernel::packet::{Packet, Payload};

/// The largest payload of a UDP packet over IPv4.
const LENGTH_MAX: usize = 65_507;

/// The state of a UDP socket.
#[derive(Default, Debug)]
pub(super) struct Datagrams {
    waiting: VecDeque<(SocketAddr, Bytes)>,
    /// The multicast groups that it has joined.
    groups: Vec<IpAddr>,
    shutdown: Shutdown,
}

impl Datagrams {
    pub(super) fn ready(&self) -> Ready {
        self.shutdown.ready(!self.waiting.is_empty())
    }

    pub(super) fn discard_unread(&mut self) {
        self.waiting.clear();
    }

    pub(super) fn next_length(&self) -> usize {
        self.waiting.front().map_or(0, |(_, bytes)| bytes.len())
    }
}

/// A datagram that was read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Received {
    /// The number of bytes copied.
    pub(crate) length: usize,
    /// The full length. Bytes that did not fit are discarded.
    pub(crate) sent_length: usize,
    pub(crate) source: SocketAddr,
}

impl Sockets {
    /// `connect`: sets the default destination, and the only accepted source.
    pub(super) fn connect_datagrams(&mut self, id: SocketId, target: SocketAddr) -> io::Result<()> {
        let local = self.bind_towards(id, target)?;
        let socket = self.get(id)?;
        (socket.local, socket.peer) = (Some(local), Some(target));
        Ok(())
    }

    /// `shutdown`. On Linux it takes effect even if it fails because the socket has no peer.
    pub(super) fn end_datagrams(&mut self, id: SocketId, ended: Ended) -> io::Result<()> {
        let socket = self.get(id)?;
        if let State::Datagrams(datagrams) = &mut socket.state {
            datagrams.shutdown.add(ended);
        }
        let result = socket.peer.map(drop).ok_or_else(|| error(ENOTCONN));
        self.notify(id, &[Direction::Read, Direction::Write]);
        result
    }

    /// `sendto`, or `send` to the peer.
    pub(crate) fn send_datagram(
        &mut self,
        id: SocketId,
        buffers: &[IoSlice<'_>],
        target: Option<SocketAddr>,
    ) -> io::Result<usize> {
        let socket = self.get(id)?;
        if let Some(code) = socket.error.take() {
            return Err(error(code));
        }
        let target = match target {
            Some(target) => socket.admit_target(target)?,
            None => socket.peer.ok_or_else(|| error(EDESTADDRREQ))?,
        };
        if target.port() == 0 {
            return Err(error(EINVAL));
        }
        let is_broadcast = target.ip() == IpAddr::from(Ipv4Addr::BROADCAST);
        if is_broadcast && !socket.options.may_broadcast() {
            return Err(error(EACCES));
        }
        let length = buffers.iter().map(|buffer| buffer.len()).sum();
        if length > LENGTH_MAX {
            return Err(error(EMSGSIZE));
        }
        if matches!(&socket.state, State::Datagrams(datagrams) if datagrams.shutdown.writes) {
            return Err(error(EPIPE));
        }
        let source = self.bind_towards(id, target)?;
        let payload = Payload::Datagram(gather(buffers, length));
        self.outgoing.push(Packet { source, target, payload });
        Ok(length)
    }

    /// `recvfrom`.
    pub(crate) fn receive_datagram(
        &mut self,
        id: SocketId,
        buffers: &mut [IoSliceMut<'_>],
        peek: bool,
    ) -> io::Result<Received> {
        let socket = self.get(id)?;
        if let Some(code) = socket.error.take() {
            return Err(error(code));
        }
        let State::Datagrams(datagrams) = &mut socket.state else {
            return Err(error(EINVAL));
        };
        let (source, bytes) = datagrams.waiting.front().ok_or_else(|| error(EAGAIN))?;
        let length = fill(buffers, std::iter::once(bytes));
        let (sent_length, source) = (bytes.len(), *source);
        if !peek {
            datagrams.waiting.pop_front();
        }
        Ok(Received { length, sent_length, source: socket.to_user_address(source) })
    }

    /// Joins or leaves a multicast group.
    pub(crate) fn set_member(
        &mut self,
        id: SocketId,
        group: IpAddr,
        is_member: bool,
    ) -> io::Result<()> {
        let State::Datagrams(datagrams) = &mut self.get(id)?.state else {
            return Err(error(EINVAL));
        };
        if !group.is_multicast() {
            return Err(error(EINVAL));
        }
        datagrams.groups.retain(|joined| *joined != group);
        if is_member {
            datagrams.groups.push(group);
        }
        Ok(())
    }

    pub(super) fn deliver_datagram(&mut self, packet: Packet) {
        let Packet { source, target, payload: Payload::Datagram(bytes) } = packet else { return };
        let is_for_group =
            target.ip().is_multicast() || target.ip() == IpAddr::from(Ipv4Addr::BROADCAST);
        if is_for_group {
            if self.accepts_multicast(source, target) {
                for id in self.listening_to(target) {
                    self.enqueue_datagram(id, source, bytes.clone());
                }
            }
        } else if let Some(id) = self.unicast_receiver(source, target) {
            self.enqueue_datagram(id, source, bytes);
        } else {
            let payload = Payload::Unreachable;
            self.outgoing.push(Packet { source: target, target: source, payload });
        }
    }

    /// Queues a datagram at a socket, or drops it if the queue is full.
    fn enqueue_datagram(&mut self, id: SocketId, source: SocketAddr, bytes: Bytes) {
        let capacity = self.capacity.datagrams;
        let state = self.all.get_mut(id).map(|socket| &mut socket.state);
        if let Some(State::Datagrams(datagrams)) = state
            && datagrams.waiting.len() < capacity
        {
            datagrams.waiting.push_back((source, bytes));
            self.notify(id, &[Direction::Read]);
        }
    }

    /// The receiver of a unicast datagram. Linux prefers a socket that is connected to the sender,
    /// then one that is bound to the exact address, then the one that was bound last.
    fn unicast_receiver(&self, source: SocketAddr, target: SocketAddr) -> Option<SocketId> {
        let receivers = self.bound_to(Kind::Datagram, target);
        let receivers =
            receivers.filter(|(_, socket)| socket.peer.is_none_or(|peer| peer == source));
        let best = receivers.max_by_key(|(_, socket)| {
            (socket.peer.is_some(), socket.local.is_some_and(|local| local.ip() == target.ip()))
        });
        best.map(|(id, _)| id)
    }

    /// The receivers of a broadcast or multicast datagram.
    fn listening_to(&self, target: SocketAddr) -> Vec<SocketId> {
        let listens = |(_, socket): &(SocketId, &Socket)| match &socket.state {
            State::Datagrams(datagrams) => {
                !target.ip().is_multicast() || datagrams.groups.contains(&target.ip())
            }
            _ => false,
        };
        self.bound_to(Kind::Datagram, target).filter(listens).map(|(id, _)| id).collect()
    }

    /// Returns `false` for this machine's own multicast if the sender has disabled looping.
    fn accepts_multicast(&self, source: SocketAddr, target: SocketAddr) -> bool {
        if !self.is_own(source.ip()) || !target.ip().is_multicast() {
            return true;
        }
        let sender = self.bound_to(Kind::Datagram, source).next();
        sender.is_none_or(|(_, socket)| socket.options.loops_multicast(target.is_ipv4()))
    }

    /// Handles an ICMP port unreachable. Only a connected socket gets the error.
    pub(super) fn deliver_unreachable(&mut self, packet: &Packet) {
        let Some(id) = self.unicast_receiver(packet.source, packet.target) else { return };
        let Some(socket) = self.all.get_mut(id) else { return };
        if socket.peer == Some(packet.source) {
            socket.error = Some(ECONNREFUSED);
            self.notify(id, &[Direction::Read, Direction::Write]);
        }
    }
}
