//! UDP sockets.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::task::{Context, Poll};

use libc::{
    IP_MULTICAST_LOOP, IP_MULTICAST_TTL, IP_TTL, IPPROTO_IP, IPPROTO_IPV6, IPV6_MULTICAST_LOOP,
    SO_BROADCAST, SOL_SOCKET,
};
use tokio::io::{Interest, ReadBuf, Ready};

use super::ToSocketAddrs;
use super::address::{lookup_host, try_each};
use super::handle::{Handle, options};
use crate::kernel::socket::{Direction, Kind, Received, SocketId, Sockets};

/// A simulated [`tokio::net::UdpSocket`].
///
/// ```
/// # use holdover::{prelude::*, net::UdpSocket, world::{RunEnd, World}};
/// # use std::time::Duration;
/// # let mut world = World::new(Seed(1), Default::default());
/// world.client("till", || async {
///     let socket = UdpSocket::bind("0.0.0.0:80").await?;
///     let (length, buyer) = socket.recv_from(&mut [0; 8]).await?;
///     assert_eq!((length, buyer), (5, "192.168.0.2:4000".parse().unwrap()));
///     std::io::Result::Ok(())
/// });
/// world.client("buyer", || async {
///     let socket = UdpSocket::bind("0.0.0.0:4000").await?;
///     socket.send_to(b"hello", "till:80").await.map(drop)
/// });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// ```
#[derive(Debug)]
pub struct UdpSocket(Handle);

fn receive(
    buffer: &mut [u8],
    peek: bool,
) -> impl FnMut(&mut Sockets, SocketId) -> io::Result<(usize, SocketAddr)> {
    move |sockets, id| {
        let buffers = &mut [IoSliceMut::new(buffer)];
        let Received { length, source, .. } = sockets.receive_datagram(id, buffers, peek)?;
        Ok((length, source))
    }
}

impl UdpSocket {
    /// Binds to a local address. Port 0 selects a free port.
    ///
    /// # Errors
    ///
    /// Fails if the port is in use or the address is not local.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        try_each(address, async |address| {
            let handle = Handle::open(Kind::Datagram, address)?;
            handle.with_socket(|sockets, id| sockets.bind(id, address))?;
            Ok(Self(handle))
        })
        .await
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Returns the local address.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_address()
    }

    /// Returns the peer's address.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not connected.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_address()
    }

    /// Sets the default destination and ignores datagrams from other addresses.
    ///
    /// # Errors
    ///
    /// Fails if the host is unknown.
    pub async fn connect(&self, address: impl ToSocketAddrs) -> io::Result<()> {
        try_each(address, async |address| {
            self.0.with_socket(|sockets, id| sockets.connect(id, address))
        })
        .await
    }

    /// Sends a datagram to the connected peer.
    ///
    /// # Errors
    ///
    /// Fails if the socket is not connected, or an earlier datagram was refused.
    pub async fn send(&self, buffer: &[u8]) -> io::Result<usize> {
        self.0.wait(Direction::Write, |sockets, id| send(sockets, id, buffer, None)).await
    }

    /// Sends a datagram to `target`.
    ///
    /// # Errors
    ///
    /// Fails if the host is unknown or the datagram is too long.
    pub async fn send_to(&self, buffer: &[u8], target: impl ToSocketAddrs) -> io::Result<usize> {
        let target = lookup_host(target).await?.next().ok_or(io::ErrorKind::InvalidInput)?;
        self.0.wait(Direction::Write, |sockets, id| send(sockets, id, buffer, Some(target))).await
    }

    /// Receives a datagram, discarding bytes that do not fit in `buffer`.
    ///
    /// # Errors
    ///
    /// Fails if an earlier datagram was refused.
    pub async fn recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.recv_from(buffer).await?.0)
    }

    /// Receives a datagram and its sender's address.
    ///
    /// # Errors
    ///
    /// See [`recv`](Self::recv).
    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.0.wait(Direction::Read, receive(buffer, false)).await
    }

    /// Receives a datagram without consuming it.
    ///
    /// # Errors
    ///
    /// See [`recv`](Self::recv).
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.peek_from(buffer).await?.0)
    }

    /// Receives a datagram and its sender's address without consuming it.
    ///
    /// # Errors
    ///
    /// See [`recv`](Self::recv).
    pub async fn peek_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.0.wait(Direction::Read, receive(buffer, true)).await
    }

    /// See [`recv_from`](Self::recv_from).
    ///
    /// # Errors
    ///
    /// The same as for that method.
    pub fn poll_recv_from(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<SocketAddr>> {
        self.0.poll(cx, Direction::Read, |sockets, id| {
            let (length, source) = receive(buffer.initialize_unfilled(), false)(sockets, id)?;
            buffer.advance(length);
            Ok(source)
        })
    }

    /// See [`send_to`](Self::send_to).
    ///
    /// # Errors
    ///
    /// The same as for that method.
    pub fn poll_send_to(
        &self,
        cx: &mut Context<'_>,
        buffer: &[u8],
        target: SocketAddr,
    ) -> Poll<io::Result<usize>> {
        self.0.poll(cx, Direction::Write, |sockets, id| send(sockets, id, buffer, Some(target)))
    }

    /// Waits for any of the requested readiness states.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        self.0.ready(interest).await
    }

    /// Waits until a datagram is available.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn readable(&self) -> io::Result<()> {
        self.0.ready(Interest::READABLE).await.map(drop)
    }

    /// Waits until a datagram can be sent.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn writable(&self) -> io::Result<()> {
        self.0.ready(Interest::WRITABLE).await.map(drop)
    }

    /// Sends a datagram to the connected peer without waiting.
    ///
    /// # Errors
    ///
    /// See [`send`](Self::send).
    pub fn try_send(&self, buffer: &[u8]) -> io::Result<usize> {
        self.0.with_socket(|sockets, id| send(sockets, id, buffer, None))
    }

    /// Sends a datagram to `target` without waiting.
    ///
    /// # Errors
    ///
    /// See [`send_to`](Self::send_to).
    pub fn try_send_to(&self, buffer: &[u8], target: SocketAddr) -> io::Result<usize> {
        self.0.with_socket(|sockets, id| send(sockets, id, buffer, Some(target)))
    }

    /// Receives a datagram without waiting.
    ///
    /// # Errors
    ///
    /// Returns `WouldBlock` if none is available.
    pub fn try_recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.try_recv_from(buffer)?.0)
    }

    /// Receives a datagram and its sender's address without waiting.
    ///
    /// # Errors
    ///
    /// Returns `WouldBlock` if none is available.
    pub fn try_recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.0.with_socket(receive(buffer, false))
    }

    /// Joins a multicast group. Hosts have one network, so the interface is ignored.
    ///
    /// # Errors
    ///
    /// Fails if `group` is not a multicast address.
    pub fn join_multicast_v4(&self, group: Ipv4Addr, _interface: Ipv4Addr) -> io::Result<()> {
        self.set_member(group.into(), true)
    }

    /// Leaves a multicast group.
    ///
    /// # Errors
    ///
    /// Fails if `group` is not a multicast address.
    pub fn leave_multicast_v4(&self, group: Ipv4Addr, _interface: Ipv4Addr) -> io::Result<()> {
        self.set_member(group.into(), false)
    }

    /// As [`join_multicast_v4`](Self::join_multicast_v4).
    ///
    /// # Errors
    ///
    /// Fails if `group` is not a multicast address.
    pub fn join_multicast_v6(&self, group: &Ipv6Addr, _interface: u32) -> io::Result<()> {
        self.set_member((*group).into(), true)
    }

    /// Leaves a multicast group.
    ///
    /// # Errors
    ///
    /// Fails if `group` is not a multicast address.
    pub fn leave_multicast_v6(&self, group: &Ipv6Addr, _interface: u32) -> io::Result<()> {
        self.set_member((*group).into(), false)
    }

    fn set_member(&self, group: IpAddr, is_member: bool) -> io::Result<()> {
        self.0.with_socket(|sockets, id| sockets.set_member(id, group, is_member))
    }

    /// Returns and clears the pending error (`SO_ERROR`).
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.0.take_error()
    }

    options! {
        /// Returns `SO_BROADCAST`.
        broadcast, set_broadcast: bool = (SOL_SOCKET, SO_BROADCAST);
        /// Returns `IP_MULTICAST_LOOP`.
        multicast_loop_v4, set_multicast_loop_v4: bool = (IPPROTO_IP, IP_MULTICAST_LOOP);
        /// Returns `IPV6_MULTICAST_LOOP`.
        multicast_loop_v6, set_multicast_loop_v6: bool = (IPPROTO_IPV6, IPV6_MULTICAST_LOOP);
        /// Returns `IP_MULTICAST_TTL`.
        multicast_ttl_v4, set_multicast_ttl_v4: u32 = (IPPROTO_IP, IP_MULTICAST_TTL);
        /// Returns `IP_TTL`.
        ttl, set_ttl: u32 = (IPPROTO_IP, IP_TTL);
    }
}

fn send(
    sockets: &mut Sockets,
    id: SocketId,
    buffer: &[u8],
    target: Option<SocketAddr>,
) -> io::Result<usize> {
    sockets.send_datagram(id, &[IoSlice::new(buffer)], target)
}
