//! Socket options, with the defaults and ranges of Linux.
//!
//! An option that has no effect in the simulation is stored, so that it can be read back.

use std::io;
use std::ops::RangeInclusive;
use std::time::Duration;

use libc::{
    AF_INET, AF_INET6, AF_UNIX, EINVAL, ENOPROTOOPT, EOPNOTSUPP, IP_MULTICAST_TTL, IPPROTO_IP,
    IPPROTO_IPV6, IPPROTO_TCP, IPPROTO_UDP, IPV6_MULTICAST_HOPS, IPV6_UNICAST_HOPS, IPV6_V6ONLY,
    SO_ACCEPTCONN, SO_BROADCAST, SO_ERROR, SO_KEEPALIVE, SO_OOBINLINE, SO_RCVBUF, SO_RCVLOWAT,
    SO_REUSEADDR, SO_REUSEPORT, SO_SNDBUF, SO_SNDLOWAT, SO_TYPE, SOCK_DGRAM, SOCK_STREAM,
    SOL_SOCKET, TCP_MAXSEG, TCP_NODELAY,
};
use smallvec::SmallVec;

use super::{Family, Kind, Socket, SocketId, Sockets, State, error};

// Linux's numbers, for options that `libc` lacks on other platforms.
const SO_PROTOCOL: i32 = 38;
const SO_DOMAIN: i32 = 39;
pub(super) const TCP_KEEPIDLE: i32 = 4;
pub(super) const TCP_KEEPINTVL: i32 = 5;
pub(super) const TCP_KEEPCNT: i32 = 6;
pub(super) const TCP_SYNCNT: i32 = 7;
const TCP_LINGER2: i32 = 8;
const TCP_QUICKACK: i32 = 12;
pub(super) const TCP_USER_TIMEOUT: i32 = 18;

/// The default size of a buffer other than TCP's, and the largest size that can be requested.
const BUFFER_BYTES: i32 = 212_992;

/// The values of the current platform.
const IP_TTL: i32 = libc::IP_TTL;
const IP_MULTICAST_LOOP: i32 = libc::IP_MULTICAST_LOOP;
const IPV6_MULTICAST_LOOP: i32 = libc::IPV6_MULTICAST_LOOP;

/// The options that the application has set.
#[derive(Clone, Default, Debug)]
pub(super) struct Options {
    /// The integer options, by level and name. There are few, and an accepted socket inherits those
    /// of its listener.
    numbers: SmallVec<[((i32, i32), i32); 2]>,
    /// `SO_LINGER`.
    linger: Option<Duration>,
}

impl Options {
    /// The value, if the application has set one.
    pub(super) fn explicit(&self, level: i32, name: i32) -> Option<i32> {
        self.numbers.iter().find(|(set, _)| *set == (level, name)).map(|(_, value)| *value)
    }

    pub(super) fn get(&self, level: i32, name: i32) -> i32 {
        self.explicit(level, name).unwrap_or_else(|| default_value(level, name))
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

    /// Whether a close discards undelivered data and resets the connection.
    pub(super) fn resets_on_close(&self) -> bool {
        self.linger == Some(Duration::ZERO)
    }

    /// Whether the socket's multicasts loop back to its own machine.
    pub(super) fn loops_multicast(&self, is_v4: bool) -> bool {
        if is_v4 {
            self.is_on(IPPROTO_IP, IP_MULTICAST_LOOP)
        } else {
            self.is_on(IPPROTO_IPV6, IPV6_MULTICAST_LOOP)
        }
    }
}

fn default_value(level: i32, name: i32) -> i32 {
    match (level, name) {
        (IPPROTO_IP, IP_TTL) | (IPPROTO_IPV6, IPV6_UNICAST_HOPS) => 64,
        (IPPROTO_IP, IP_MULTICAST_LOOP | IP_MULTICAST_TTL)
        | (IPPROTO_IPV6, IPV6_MULTICAST_LOOP | IPV6_MULTICAST_HOPS)
        | (SOL_SOCKET, SO_RCVLOWAT | SO_SNDLOWAT)
        | (IPPROTO_TCP, TCP_QUICKACK) => 1,
        (SOL_SOCKET, SO_RCVBUF | SO_SNDBUF) => BUFFER_BYTES,
        (IPPROTO_TCP, TCP_MAXSEG) => 536,
        (IPPROTO_TCP, TCP_KEEPIDLE) => 7_200,
        (IPPROTO_TCP, TCP_KEEPINTVL) => 75,
        (IPPROTO_TCP, TCP_KEEPCNT) => 9,
        (IPPROTO_TCP, TCP_SYNCNT) => 6,
        (IPPROTO_TCP, TCP_LINGER2) => 60,
        _ => 0,
    }
}

/// The value that Linux stores when an option is set to `value`.
fn stored_value(level: i32, name: i32, value: i32) -> io::Result<i32> {
    let within = |range: RangeInclusive<i32>| {
        if range.contains(&value) { Ok(value) } else { Err(error(EINVAL)) }
    };
    // Linux doubles a buffer's size to leave room for its bookkeeping.
    let buffer_bytes = || 2 * within(0..=BUFFER_BYTES).unwrap_or(BUFFER_BYTES);
    match (level, name) {
        (SOL_SOCKET, SO_KEEPALIVE | SO_REUSEADDR | SO_REUSEPORT | SO_BROADCAST | SO_OOBINLINE)
        | (IPPROTO_TCP, TCP_NODELAY)
        | (IPPROTO_IPV6, IPV6_V6ONLY) => Ok((value != 0).into()),
        (SOL_SOCKET, SO_SNDBUF) => Ok(buffer_bytes().max(4_608)),
        (SOL_SOCKET, SO_RCVBUF) => Ok(buffer_bytes().max(2_304)),
        (
            SOL_SOCKET,
            SO_TYPE | SO_ERROR | SO_ACCEPTCONN | SO_DOMAIN | SO_PROTOCOL | SO_SNDLOWAT,
        ) => Err(error(ENOPROTOOPT)),
        (IPPROTO_TCP, TCP_KEEPIDLE | TCP_KEEPINTVL) => within(1..=32_767),
        (IPPROTO_TCP, TCP_KEEPCNT | TCP_SYNCNT) => within(1..=127),
        (IPPROTO_TCP, TCP_USER_TIMEOUT) => within(0..=i32::MAX),
        (IPPROTO_IP, IP_TTL) | (IPPROTO_IPV6, IPV6_UNICAST_HOPS) if value == -1 => {
            Ok(default_value(level, name))
        }
        (IPPROTO_IP, IP_TTL) => within(1..=255),
        (IPPROTO_IPV6, IPV6_UNICAST_HOPS) => within(0..=255),
        _ => Ok(value),
    }
}

impl Socket {
    fn is_tcp(&self) -> bool {
        self.kind() == Kind::Stream && self.family != Family::Unix
    }

    /// Whether the socket's protocols have options at this level.
    fn has_level(&self, level: i32) -> bool {
        match level {
            SOL_SOCKET => true,
            IPPROTO_TCP => self.is_tcp(),
            _ => self.family != Family::Unix,
        }
    }
}

impl Sockets {
    /// `setsockopt` for an integer option.
    pub(crate) fn set_option(
        &mut self,
        id: SocketId,
        level: i32,
        name: i32,
        value: i32,
    ) -> io::Result<()> {
        let socket = self.get(id)?;
        if !socket.has_level(level) {
            return Err(error(if socket.family == Family::Unix {
                EOPNOTSUPP
            } else {
                ENOPROTOOPT
            }));
        }
        let value = stored_value(level, name, value)?;
        let numbers = &mut socket.options.numbers;
        numbers.retain(|(option, _)| *option != (level, name));
        numbers.push(((level, name), value));
        self.arm_timer(id);
        Ok(())
    }

    /// `getsockopt` for an integer option.
    pub(crate) fn option(&mut self, id: SocketId, level: i32, name: i32) -> io::Result<i32> {
        let socket = self.get(id)?;
        if !socket.has_level(level) {
            return Err(error(EOPNOTSUPP));
        }
        if let Some(value) = socket.options.explicit(level, name) {
            return Ok(value);
        }
        Ok(match (level, name) {
            (SOL_SOCKET, SO_ERROR) => socket.error.take().unwrap_or(0),
            (SOL_SOCKET, SO_ACCEPTCONN) => socket.is_listening().into(),
            (SOL_SOCKET, SO_TYPE) => match socket.kind() {
                Kind::Stream => SOCK_STREAM,
                Kind::Datagram => SOCK_DGRAM,
            },
            (SOL_SOCKET, SO_DOMAIN) => match socket.family {
                Family::V4 => AF_INET,
                Family::V6 => AF_INET6,
                Family::Unix => AF_UNIX,
            },
            (SOL_SOCKET, SO_PROTOCOL) if socket.is_tcp() => IPPROTO_TCP,
            (SOL_SOCKET, SO_PROTOCOL) if socket.family != Family::Unix => IPPROTO_UDP,
            (SOL_SOCKET, SO_SNDBUF) if socket.is_tcp() => 16_384,
            (SOL_SOCKET, SO_RCVBUF) if socket.is_tcp() => 131_072,
            _ => default_value(level, name),
        })
    }

    /// `FIONREAD`.
    pub(crate) fn readable_bytes(&mut self, id: SocketId) -> io::Result<usize> {
        match &self.get(id)?.state {
            State::Listener(_) => Err(error(EINVAL)),
            State::Datagrams(datagrams) => Ok(datagrams.next_length()),
            State::Local(local) => local.readable_bytes(),
            State::Unconnected | State::Stream(_) => Ok(self.received(id)),
        }
    }

    /// Sets `SO_LINGER`. Closing never blocks; with zero, it resets the connection.
    pub(crate) fn set_linger(&mut self, id: SocketId, linger: Option<Duration>) -> io::Result<()> {
        self.get(id)?.options.linger = linger;
        Ok(())
    }

    /// See [`set_linger`](Self::set_linger).
    pub(crate) fn linger(&mut self, id: SocketId) -> io::Result<Option<Duration>> {
        Ok(self.get(id)?.options.linger)
    }

    /// Returns and clears the pending error (`SO_ERROR`).
    pub(crate) fn take_error(&mut self, id: SocketId) -> io::Result<Option<io::Error>> {
        Ok(self.get(id)?.error.take().map(error))
    }
}
