//! TCP listeners.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};

use libc::{IP_TTL, IPPROTO_IP, SO_REUSEADDR, SOL_SOCKET};

use super::address::try_each;
use super::handle::{Handle, options};
use super::{TcpStream, ToSocketAddrs};
use crate::kernel::socket::{Direction, Kind, Sockets};

/// The listen backlog, as in tokio.
const BACKLOG: usize = 1_024;

/// A simulated [`tokio::net::TcpListener`].
#[derive(Debug)]
pub struct TcpListener(Handle);

impl TcpListener {
    /// Listens on a local address. Port 0 selects a free port.
    ///
    /// # Errors
    ///
    /// Fails if the port is in use or the address is not local.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        try_each(address, async |address| {
            let handle = Handle::open(Kind::Stream, address)?;
            handle.set_option(SOL_SOCKET, SO_REUSEADDR, 1)?;
            handle.with_socket(|sockets, id| sockets.bind(id, address))?;
            Self::listen(handle, BACKLOG)
        })
        .await
    }

    pub(super) fn listen(handle: Handle, backlog: usize) -> io::Result<Self> {
        handle.with_socket(|sockets, id| sockets.listen(id, backlog))?;
        Ok(Self(handle))
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Accepts the next connection and returns it with the peer's address.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        poll_fn(|cx| self.poll_accept(cx)).await
    }

    /// See [`accept`](Self::accept).
    ///
    /// # Errors
    ///
    /// The same as for that method.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        let (id, peer) = ready!(self.0.poll(cx, Direction::Read, Sockets::accept))?;
        Poll::Ready(Ok((TcpStream::new(self.0.of_same_host(id)), peer)))
    }

    /// Returns the local address.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_address()
    }

    options! {
        /// Returns `IP_TTL`.
        ttl, set_ttl: u32 = (IPPROTO_IP, IP_TTL);
    }
}
