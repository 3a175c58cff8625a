//! A TCP socket that is neither connected nor listening yet.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use libc::{
    IPPROTO_TCP, SO_KEEPALIVE, SO_RCVBUF, SO_REUSEADDR, SO_REUSEPORT, SO_SNDBUF, SOL_SOCKET,
    TCP_NODELAY,
};

use super::handle::{Handle, options};
use super::{TcpListener, TcpStream};
use crate::kernel::socket::Kind;

/// A simulated [`tokio::net::TcpSocket`], for binding or setting options before connecting.
///
/// ```
/// # use holdover::{net::{TcpListener, TcpSocket}, system};
/// let shop = system("shop", |world| {
///     world.host("till", || async {
///         let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
///         while let Ok((_, buyer)) = listener.accept().await {
///             assert_eq!(buyer.port(), 4_000);
///         }
///     });
///     world.client("buyer", || async {
///         let socket = TcpSocket::new_v4()?;
///         socket.bind("0.0.0.0:4000".parse().unwrap())?;
///         socket.connect("192.168.0.1:80".parse().unwrap()).await.map(drop)
///     });
/// });
/// assert!(shop.sweep().runs(1).run().found_nothing());
/// ```
#[derive(Debug)]
pub struct TcpSocket(Handle);

impl TcpSocket {
    /// Creates an IPv4 socket.
    ///
    /// # Errors
    ///
    /// Fails outside a simulated host.
    pub fn new_v4() -> io::Result<Self> {
        Handle::open(Kind::Stream, (Ipv4Addr::UNSPECIFIED, 0).into()).map(Self)
    }

    /// Creates an IPv6 socket.
    ///
    /// # Errors
    ///
    /// Fails outside a simulated host.
    pub fn new_v6() -> io::Result<Self> {
        Handle::open(Kind::Stream, (Ipv6Addr::UNSPECIFIED, 0).into()).map(Self)
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Binds the socket to a local address.
    ///
    /// # Errors
    ///
    /// Fails if the port is in use or the address is not local.
    pub fn bind(&self, address: SocketAddr) -> io::Result<()> {
        self.0.with_socket(|sockets, id| sockets.bind(id, address))
    }

    /// Connects to `address`.
    ///
    /// # Errors
    ///
    /// Fails if the connection is refused.
    pub async fn connect(self, address: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect_to(self.0, address).await
    }

    /// Listens with a queue of `backlog` pending connections.
    ///
    /// # Errors
    ///
    /// Fails if the port is in use.
    pub fn listen(self, backlog: u32) -> io::Result<TcpListener> {
        TcpListener::listen(self.0, usize::try_from(backlog).unwrap_or(usize::MAX))
    }

    /// Returns the local address, which is unspecified until the socket is bound.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_address()
    }

    /// Returns and clears the pending error (`SO_ERROR`).
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.0.take_error()
    }

    /// Returns `SO_LINGER`.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn linger(&self) -> io::Result<Option<Duration>> {
        self.0.linger()
    }

    /// Sets `SO_LINGER`. Closing never blocks; with zero, it resets the connection.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn set_linger(&self, linger: Option<Duration>) -> io::Result<()> {
        self.0.set_linger(linger)
    }

    options! {
        /// Returns `SO_REUSEADDR`.
        reuseaddr, set_reuseaddr: bool = (SOL_SOCKET, SO_REUSEADDR);
        /// Returns `SO_REUSEPORT`.
        reuseport, set_reuseport: bool = (SOL_SOCKET, SO_REUSEPORT);
        /// Returns `SO_KEEPALIVE`. Probes start after two idle hours, as on Linux.
        keepalive, set_keepalive: bool = (SOL_SOCKET, SO_KEEPALIVE);
        /// Returns `TCP_NODELAY`. The simulation never delays small writes.
        nodelay, set_nodelay: bool = (IPPROTO_TCP, TCP_NODELAY);
        /// Returns `SO_RCVBUF`. The world's configuration sets the actual capacity.
        recv_buffer_size, set_recv_buffer_size: u32 = (SOL_SOCKET, SO_RCVBUF);
        /// Returns `SO_SNDBUF`. The world's configuration sets the actual capacity.
        send_buffer_size, set_send_buffer_size: u32 = (SOL_SOCKET, SO_SNDBUF);
    }
}
