//! What can be set on a socket.
//!
//! Most of it has no meaning here, such as how soon a network that loses nothing is asked again. It is
//! remembered, so whoever asks gets what was set.

use std::io;
use std::time::Duration;

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPV6_V6ONLY, SO_BROADCAST, SO_RCVBUF, SO_SNDBUF, SOL_SOCKET};
use smallvec::SmallVec;

use super::{SocketId, Sockets};

/// Not everywhere in the crate `libc`, and the same on all that have it.
const IP_TTL: i32 = libc::IP_TTL;
const IP_MULTICAST_LOOP: i32 = libc::IP_MULTICAST_LOOP;
const IPV6_MULTICAST_LOOP: i32 = libc::IPV6_MULTICAST_LOOP;

/// What was set.
#[derive(Clone, Default, Debug)]
pub(super) struct Options {
    /// Each with its level and name. There are few, and whoever is accepted has those of the listener.
    numbers: SmallVec<[((i32, i32), i32); 2]>,
    /// For how long a close waits for what was written (`SO_LINGER`).
    linger: Option<Duration>,
}

impl Options {
    pub(super) fn get(&self, level: i32, name: i32) -> i32 {
        if let Some((_, value)) = self.numbers.iter().find(|(set, _)| *set == (level, name)) {
            return *value;
        }
        match (level, name) {
            (IPPROTO_IP, IP_TTL) => 64,
            (IPPROTO_IP, IP_MULTICAST_LOOP) | (IPPROTO_IPV6, IPV6_MULTICAST_LOOP) => 1,
            (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) => 212_992,
            _ => 0,
        }
    }

    pub(super) fn is_on(&self, level: i32, name: i32) -> bool {
        self.get(level, name) != 0
    }

    pub(super) fn is_v6_only(&self) -> bool {
        self.is_on(IPPROTO_IPV6, IPV6_V6ONLY)
    }

    pub(super) fn may_broadcast(&self) -> bool {
        self.is_on(SOL_SOCKET, SO_BROADCAST)
    }

    /// Whether a close throws away what has not arrived, and resets the connection.
    pub(super) fn ends_at_once(&self) -> bool {
        self.linger == Some(Duration::ZERO)
    }

    /// Whether what it sends to a group comes back to its own machine.
    pub(super) fn hears_itself(&self, is_v4: bool) -> bool {
        if is_v4 {
            self.is_on(IPPROTO_IP, IP_MULTICAST_LOOP)
        } else {
            self.is_on(IPPROTO_IPV6, IPV6_MULTICAST_LOOP)
        }
    }
}

impl Sockets {
    /// `setsockopt` of a number.
    pub(crate) fn set_option(
        &mut self,
        id: SocketId,
        level: i32,
        name: i32,
        value: i32,
    ) -> io::Result<()> {
        let numbers = &mut self.get(id)?.options.numbers;
        numbers.retain(|(option, _)| *option != (level, name));
        numbers.push(((level, name), value));
        Ok(())
    }

    /// `getsockopt` of a number.
    pub(crate) fn option(&mut self, id: SocketId, level: i32, name: i32) -> io::Result<i32> {
        Ok(self.get(id)?.options.get(level, name))
    }

    /// Has a close wait for what was written, which it never does here; with no time, it throws it away.
    pub(crate) fn set_linger(&mut self, id: SocketId, linger: Option<Duration>) -> io::Result<()> {
        self.get(id)?.options.linger = linger;
        Ok(())
    }

    /// See [`set_linger`](Self::set_linger).
    pub(crate) fn linger(&mut self, id: SocketId) -> io::Result<Option<Duration>> {
        Ok(self.get(id)?.options.linger)
    }

    /// Why the next call would have failed (`SO_ERROR`), which it then does not.
    pub(crate) fn take_error(&mut self, id: SocketId) -> io::Result<Option<io::Error>> {
        Ok(self.get(id)?.error.take().map(super::error))
    }
}
