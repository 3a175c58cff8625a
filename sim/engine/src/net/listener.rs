//! Where connections arrive.

use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::task::{Context, Poll, ready};

use libc::{IP_TTL, IPPROTO_IP, SO_REUSEADDR, SOL_SOCKET};

use super::address::first;
use super::handle::{Handle, options};
use super::{TcpStream, ToSocketAddrs};
use crate::kernel::socket::{Direction, Kind, Sockets};

/// How many connections wait to be accepted, as with tokio.
const BACKLOG: usize = 1_024;

/// As `tokio::net::TcpListener`.
///
/// ```
/// # use holdover::{net::{TcpListener, TcpStream}, system};
/// let shop = system("shop", |world| {
///     world.host("till", || async {
///         let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
///         while let Ok((_, buyer)) = listener.accept().await {
///             assert_eq!(buyer.ip().to_string(), "192.168.0.2");
///         }
///     });
///     world.client("buyer", || async { TcpStream::connect("till:80").await.map(drop) });
/// });
/// assert!(shop.sweep().runs(1).run().holds());
/// ```
#[derive(Debug)]
pub struct TcpListener(Handle);

impl TcpListener {
    /// Listens at an address of this host; port 0 is any that is free.
    ///
    /// # Errors
    ///
    /// When the port is taken, or the address is none of this host's.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        first(address, async |address| {
            let handle = Handle::open(Kind::Stream, address)?;
            handle.set_option(SOL_SOCKET, SO_REUSEADDR, 1)?;
            handle.ask(|sockets, id| sockets.bind(id, address))?;
            Self::listen(handle, BACKLOG)
        })
        .await
    }

    pub(super) fn listen(handle: Handle, backlog: usize) -> io::Result<Self> {
        handle.ask(|sockets, id| sockets.listen(id, backlog))?;
        Ok(Self(handle))
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Waits for the next connection, and says whose it is.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        poll_fn(|cx| self.poll_accept(cx)).await
    }

    /// See [`accept`](Self::accept).
    ///
    /// # Errors
    ///
    /// As there.
    pub fn poll_accept(&self, cx: &mut Context<'_>) -> Poll<io::Result<(TcpStream, SocketAddr)>> {
        let (id, peer) = ready!(self.0.poll(cx, Direction::Read, Sockets::accept))?;
        Poll::Ready(Ok((TcpStream::new(self.0.of_same_host(id)), peer)))
    }

    /// Where it listens.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_address()
    }

    options! {
        /// Over how many hops packets go.
        ttl, set_ttl: u32 = (IPPROTO_IP, IP_TTL);
    }
}
