//! Datagrams.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::task::{Context, Poll};

use libc::{
    IP_MULTICAST_LOOP, IP_MULTICAST_TTL, IP_TTL, IPPROTO_IP, IPPROTO_IPV6, IPV6_MULTICAST_LOOP,
    SO_BROADCAST, SOL_SOCKET,
};
use tokio::io::{Interest, ReadBuf, Ready};

use super::ToSocketAddrs;
use super::address::first;
use super::handle::{Handle, options};
use crate::kernel::socket::{Direction, Kind, Received, SocketId, Sockets};

/// As `tokio::net::UdpSocket`.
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
    takes_nothing: bool,
) -> impl FnMut(&mut Sockets, SocketId) -> io::Result<(usize, SocketAddr)> {
    move |sockets, id| {
        let buffers = &mut [IoSliceMut::new(buffer)];
        let Received { length, source, .. } =
            sockets.receive_datagram(id, buffers, takes_nothing)?;
        Ok((length, source))
    }
}

impl UdpSocket {
    /// Takes an address of this host; port 0 is any that is free.
    ///
    /// # Errors
    ///
    /// When the port is taken, or the address is none of this host's.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        first(address, async |address| {
            let handle = Handle::open(Kind::Datagram, address)?;
            handle.ask(|sockets, id| sockets.bind(id, address))?;
            Ok(Self(handle))
        })
        .await
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Its own address.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_address()
    }

    /// To whom it is connected.
    ///
    /// # Errors
    ///
    /// When it is not.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_address()
    }

    /// From now on it sends to this address, and hears of nobody else.
    ///
    /// # Errors
    ///
    /// When there is no such host.
    pub async fn connect(&self, address: impl ToSocketAddrs) -> io::Result<()> {
        first(address, async |address| self.0.ask(|sockets, id| sockets.connect(id, address))).await
    }

    /// Sends a datagram to whom it is connected.
    ///
    /// # Errors
    ///
    /// When it is not; and when an earlier one has found nobody.
    pub async fn send(&self, buffer: &[u8]) -> io::Result<usize> {
        self.0.wait(Direction::Write, |sockets, id| send(sockets, id, buffer, None)).await
    }

    /// Sends a datagram to an address.
    ///
    /// # Errors
    ///
    /// When there is no such host, or it is too long.
    pub async fn send_to(&self, buffer: &[u8], target: impl ToSocketAddrs) -> io::Result<usize> {
        let target = target.addresses()?.first().copied().ok_or(io::ErrorKind::InvalidInput)?;
        self.0.wait(Direction::Write, |sockets, id| send(sockets, id, buffer, Some(target))).await
    }

    /// Waits for a datagram. What there is no room for is lost.
    ///
    /// # Errors
    ///
    /// When an earlier one has found nobody.
    pub async fn recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.recv_from(buffer).await?.0)
    }

    /// Waits for a datagram, and says whose it is.
    ///
    /// # Errors
    ///
    /// As for [`recv`](Self::recv).
    pub async fn recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.0.wait(Direction::Read, receive(buffer, false)).await
    }

    /// Waits for a datagram and looks at it; the next call gives it again.
    ///
    /// # Errors
    ///
    /// As for [`recv`](Self::recv).
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.peek_from(buffer).await?.0)
    }

    /// The same, and says whose it is.
    ///
    /// # Errors
    ///
    /// As for [`recv`](Self::recv).
    pub async fn peek_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.0.wait(Direction::Read, receive(buffer, true)).await
    }

    /// See [`recv_from`](Self::recv_from).
    ///
    /// # Errors
    ///
    /// As there.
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
    /// As there.
    pub fn poll_send_to(
        &self,
        cx: &mut Context<'_>,
        buffer: &[u8],
        target: SocketAddr,
    ) -> Poll<io::Result<usize>> {
        self.0.poll(cx, Direction::Write, |sockets, id| send(sockets, id, buffer, Some(target)))
    }

    /// Waits until it is worth a try.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        self.0.ready(interest).await
    }

    /// Waits until a datagram is there.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub async fn readable(&self) -> io::Result<()> {
        self.0.ready(Interest::READABLE).await.map(drop)
    }

    /// Waits until one can be sent.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub async fn writable(&self) -> io::Result<()> {
        self.0.ready(Interest::WRITABLE).await.map(drop)
    }

    /// Sends a datagram to whom it is connected.
    ///
    /// # Errors
    ///
    /// As for [`send`](Self::send).
    pub fn try_send(&self, buffer: &[u8]) -> io::Result<usize> {
        self.0.ask(|sockets, id| send(sockets, id, buffer, None))
    }

    /// Sends a datagram to an address.
    ///
    /// # Errors
    ///
    /// As for [`send_to`](Self::send_to).
    pub fn try_send_to(&self, buffer: &[u8], target: SocketAddr) -> io::Result<usize> {
        self.0.ask(|sockets, id| send(sockets, id, buffer, Some(target)))
    }

    /// Takes a datagram that is there.
    ///
    /// # Errors
    ///
    /// `WouldBlock` when there is none.
    pub fn try_recv(&self, buffer: &mut [u8]) -> io::Result<usize> {
        Ok(self.try_recv_from(buffer)?.0)
    }

    /// The same, and says whose it is.
    ///
    /// # Errors
    ///
    /// `WouldBlock` when there is none.
    pub fn try_recv_from(&self, buffer: &mut [u8]) -> io::Result<(usize, SocketAddr)> {
        self.0.ask(receive(buffer, false))
    }

    /// Joins a group, to which others can send. The host has one network, so the interface does not matter.
    ///
    /// # Errors
    ///
    /// When the address is not one of a group.
    pub fn join_multicast_v4(&self, group: Ipv4Addr, _interface: Ipv4Addr) -> io::Result<()> {
        self.set_member(group.into(), true)
    }

    /// Leaves a group.
    ///
    /// # Errors
    ///
    /// When the address is not one of a group.
    pub fn leave_multicast_v4(&self, group: Ipv4Addr, _interface: Ipv4Addr) -> io::Result<()> {
        self.set_member(group.into(), false)
    }

    /// As [`join_multicast_v4`](Self::join_multicast_v4).
    ///
    /// # Errors
    ///
    /// When the address is not one of a group.
    pub fn join_multicast_v6(&self, group: &Ipv6Addr, _interface: u32) -> io::Result<()> {
        self.set_member((*group).into(), true)
    }

    /// Leaves a group.
    ///
    /// # Errors
    ///
    /// When the address is not one of a group.
    pub fn leave_multicast_v6(&self, group: &Ipv6Addr, _interface: u32) -> io::Result<()> {
        self.set_member((*group).into(), false)
    }

    fn set_member(&self, group: IpAddr, is_member: bool) -> io::Result<()> {
        self.0.ask(|sockets, id| sockets.set_member(id, group, is_member))
    }

    /// Why the next call would have failed.
    ///
    /// # Errors
    ///
    /// When the host has crashed since.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.0.take_error()
    }

    options! {
        /// Whether it may send to all hosts at once.
        broadcast, set_broadcast: bool = (SOL_SOCKET, SO_BROADCAST);
        /// Whether what it sends to a group is heard on its own host.
        multicast_loop_v4, set_multicast_loop_v4: bool = (IPPROTO_IP, IP_MULTICAST_LOOP);
        /// Whether what it sends to a group is heard on its own host.
        multicast_loop_v6, set_multicast_loop_v6: bool = (IPPROTO_IPV6, IPV6_MULTICAST_LOOP);
        /// Over how many hops what is sent to a group goes.
        multicast_ttl_v4, set_multicast_ttl_v4: u32 = (IPPROTO_IP, IP_MULTICAST_TTL);
        /// Over how many hops packets go.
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
