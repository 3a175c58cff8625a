//! The handle behind every socket type: host ownership, waiting, and closing on drop.

use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::io::{Interest, Ready};
use tokio::task::coop;

use crate::kernel::socket::{Direction, Family, Kind, SocketId, Sockets};
use crate::world::{context, request};

/// A socket of a host.
#[derive(Debug)]
pub(super) struct Handle {
    host: usize,
    id: SocketId,
}

impl Handle {
    /// Opens a socket on the calling host, in the address family of `like`.
    pub(super) fn open(kind: Kind, like: SocketAddr) -> io::Result<Self> {
        let family = if like.is_ipv4() { Family::V4 } else { Family::V6 };
        context::with_current(|core, host| Self { host, id: core.sockets(host).open(kind, family) })
            .ok_or_else(outside_host_error)
    }

    /// Wraps a socket that the kernel has just created on the same host.
    pub(super) fn of_same_host(&self, id: SocketId) -> Self {
        Self { host: self.host, id }
    }

    /// Makes a kernel call that cannot block.
    pub(super) fn with_socket<R>(
        &self,
        call: impl FnOnce(&mut Sockets, SocketId) -> io::Result<R>,
    ) -> io::Result<R> {
        let result = context::with_current(|core, _| {
            let result = call(core.sockets(self.host), self.id);
            core.note_sockets(self.host);
            result
        });
        result.ok_or_else(outside_host_error)?
    }

    /// Polls a kernel call that can block.
    pub(super) fn poll<R>(
        &self,
        cx: &mut Context<'_>,
        direction: Direction,
        mut call: impl FnMut(&mut Sockets, SocketId) -> io::Result<R>,
    ) -> Poll<io::Result<R>> {
        // As with tokio's sockets, a task whose socket is always ready must still yield.
        let turn = ready!(coop::poll_proceed(cx));
        let result = self.with_socket(|sockets, id| match call(sockets, id) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                sockets.wait(id, direction, cx.waker());
                Ok(None)
            }
            result => result.map(Some),
        });
        match result.transpose() {
            Some(result) => {
                turn.made_progress();
                Poll::Ready(result)
            }
            None => Poll::Pending,
        }
    }

    /// Retries a kernel call until it no longer blocks.
    pub(super) async fn wait<R>(
        &self,
        direction: Direction,
        mut call: impl FnMut(&mut Sockets, SocketId) -> io::Result<R>,
    ) -> io::Result<R> {
        poll_fn(|cx| self.poll(cx, direction, &mut call)).await
    }

    /// Waits for any of the requested readiness states, and returns those that hold.
    pub(super) async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        poll_fn(|cx| {
            let mut ready = Ready::EMPTY;
            for (direction, is_wanted) in [
                (Direction::Read, interest.is_readable()),
                (Direction::Write, interest.is_writable()),
            ] {
                if is_wanted && let Poll::Ready(more) = self.poll_ready(cx, direction)? {
                    ready |= more;
                }
            }
            if ready.is_empty() { Poll::Pending } else { Poll::Ready(Ok(ready)) }
        })
        .await
    }

    /// Polls the readiness of one direction.
    pub(super) fn poll_ready(
        &self,
        cx: &mut Context<'_>,
        direction: Direction,
    ) -> Poll<io::Result<Ready>> {
        self.poll(cx, direction, |sockets, id| {
            let readiness = sockets.ready(id);
            let mut ready = Ready::EMPTY;
            match direction {
                Direction::Read if readiness.is_readable || readiness.has_failed => {
                    ready |= Ready::READABLE;
                    if readiness.peer_has_ended {
                        ready |= Ready::READ_CLOSED;
                    }
                }
                Direction::Write if readiness.is_writable => {
                    ready |= Ready::WRITABLE;
                    if readiness.is_over {
                        ready |= Ready::WRITE_CLOSED;
                    }
                }
                _ => return Err(ErrorKind::WouldBlock.into()),
            }
            Ok(ready)
        })
    }

    pub(super) fn local_address(&self) -> io::Result<SocketAddr> {
        self.with_socket(Sockets::local_address)
    }

    pub(super) fn peer_address(&self) -> io::Result<SocketAddr> {
        self.with_socket(Sockets::peer_address)
    }

    pub(super) fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.with_socket(Sockets::take_error)
    }

    pub(super) fn option(&self, level: i32, name: i32) -> io::Result<i32> {
        self.with_socket(|sockets, id| sockets.option(id, level, name))
    }

    pub(super) fn set_option(&self, level: i32, name: i32, value: i32) -> io::Result<()> {
        self.with_socket(|sockets, id| sockets.set_option(id, level, name, value))
    }

    pub(super) fn linger(&self) -> io::Result<Option<Duration>> {
        self.with_socket(Sockets::linger)
    }

    pub(super) fn set_linger(&self, linger: Option<Duration>) -> io::Result<()> {
        self.with_socket(|sockets, id| sockets.set_linger(id, linger))
    }
}

impl Drop for Handle {
    fn drop(&mut self) {
        // Once the world has ended, there is nothing to close.
        context::with_current(|core, _| {
            core.sockets(self.host).close(self.id);
            core.note_sockets(self.host);
        });
    }
}

/// The error for use outside a simulated host.
fn outside_host_error() -> io::Error {
    request::refuse_if_isolated("`holdover::net`", "`tokio::net`");
    let message = "holdover::net works only on a simulated host; use tokio::net elsewhere";
    io::Error::new(ErrorKind::Unsupported, message)
}

/// Options that every kind of socket has, by their names in tokio.
macro_rules! options {
    ($($(#[$doc:meta])* $get:ident, $set:ident: $kind:ty = ($level:expr, $name:expr);)+) => {$(
        $(#[$doc])*
        ///
        /// # Errors
        ///
        /// Fails if the host has crashed.
        pub fn $get(&self) -> ::std::io::Result<$kind> {
            let value = self.handle().option($level, $name)?;
            Ok($crate::net::handle::Number::from_number(value))
        }

        /// Sets the option that the getter of the same name returns.
        ///
        /// # Errors
        ///
        /// Fails if the host has crashed.
        pub fn $set(&self, value: $kind) -> ::std::io::Result<()> {
            self.handle().set_option($level, $name, $crate::net::handle::Number::number(value))
        }
    )+};
}
pub(super) use options;

/// Conversion to and from an option's integer value.
pub(super) trait Number {
    fn number(self) -> i32;
    fn from_number(number: i32) -> Self;
}

impl Number for bool {
    fn number(self) -> i32 {
        self.into()
    }

    fn from_number(number: i32) -> Self {
        number != 0
    }
}

impl Number for u32 {
    fn number(self) -> i32 {
        i32::try_from(self).unwrap_or(i32::MAX)
    }

    fn from_number(number: i32) -> Self {
        Self::try_from(number).unwrap_or(0)
    }
}
