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

/// As `tokio::net::TcpSocket`: for who wants to bind or set something before connecting.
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
/// assert!(shop.sweep().runs(1).run().holds());
/// ```
#[derive(Debug)]
pub struct TcpSocket(Handle);

impl TcpSocket {
    /// One for IPv4.
    ///
    /// # Errors
    ///
    /// When this is no simulated host.
    pub fn new_v4() -> io::Result<Self> {
        Handle::open(Kind::Stream, (Ipv4Addr::UNSPECIFIED, 0).into()).map(Self)
    }

    /// One for IPv6.
    ///
    /// # Errors
    ///
    /// When this is no simulated host.
    pub fn new_v6() -> io::Result<Self> {
        Handle::open(Kind::Stream, (Ipv6Addr::UNSPECIFIED, 0).into()).map(Self)
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Gives it an address of this host.
    ///
    /// # Errors
    ///
    /// When the port is taken, or the address is none of this host's.
    pub fn bind(&self, address: SocketAddr) -> io::Result<()> {
        self.0.ask(|sockets, id| sockets.bind(id, address))
    }

    /// Connects it.
    ///
    /// # Errors
    ///
    /// When nobody listens there.
    pub async fn connect(self, address: SocketAddr) -> io::Result<TcpStream> {
        TcpStream::connect_to(self.0, address).await
    }

    /// Listens, with room for so many connections that were not accepted yet.
    ///
    /// # Errors
    ///
    /// When its port is taken.
    pub fn listen(self, backlog: u32) -> io::Result<TcpListener> {
        TcpListener::listen(self.0, usize::try_from(backlog).unwrap_or(usize::MAX))
    }

    /// Its address; that of nobody as long as it has none.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_address()
    }

    /// Why it is of no use, if so.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.0.take_error()
    }

    /// For how long a close waits for what was written.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn linger(&self) -> io::Result<Option<Duration>> {
        self.0.linger()
    }

    /// Has a close wait, which costs nothing here; with no time at all it resets the connection.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn set_linger(&self, linger: Option<Duration>) -> io::Result<()> {
        self.0.set_linger(linger)
    }

    options! {
        /// Whether its port may still be in use by connections.
        reuseaddr, set_reuseaddr: bool = (SOL_SOCKET, SO_REUSEADDR);
        /// Whether others that want the same may have the same port.
        reuseport, set_reuseport: bool = (SOL_SOCKET, SO_REUSEPORT);
        /// Whether a silent peer is asked now and then. Here nobody is.
        keepalive, set_keepalive: bool = (SOL_SOCKET, SO_KEEPALIVE);
        /// Whether small writes leave at once. Here all do.
        nodelay, set_nodelay: bool = (IPPROTO_TCP, TCP_NODELAY);
        /// The size of a buffer; the world has its own.
        recv_buffer_size, set_recv_buffer_size: u32 = (SOL_SOCKET, SO_RCVBUF);
        /// The size of a buffer; the world has its own.
        send_buffer_size, set_send_buffer_size: u32 = (SOL_SOCKET, SO_SNDBUF);
    }
}
