//! Sockets with turmoil's error messages and its limit of one IP version per simulation.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};

pub use holdover::net::{lookup_host, ToSocketAddrs};
use holdover::net::{OwnedReadHalf, OwnedWriteHalf};
use tokio::io::AsyncWriteExt;

use crate::sim::{current, IpVersion};

/// Defines wrappers that dereference to holdover's sockets of the same names.
macro_rules! sockets {
    ($($name:ident),+) => {$(
        #[doc = concat!("See [`holdover::net::", stringify!($name), "`].")]
        #[derive(Debug)]
        pub struct $name(holdover::net::$name);

        impl Deref for $name {
            type Target = holdover::net::$name;

            fn deref(&self) -> &Self::Target {
                &self.0
            }
        }

        impl DerefMut for $name {
            fn deref_mut(&mut self) -> &mut Self::Target {
                &mut self.0
            }
        }
    )+};
}
sockets!(TcpListener, TcpStream, UdpSocket);

impl TcpListener {
    /// Listens at an address of this host.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        let address = own(address).await?;
        let bound = holdover::net::TcpListener::bind(address).await;
        bound.map(Self).map_err(|error| not_bound(error, address))
    }
}

impl TcpStream {
    /// Connects, and waits until the peer has also established the connection.
    ///
    /// # Panics
    ///
    /// If no ephemeral port is free, as turmoil does.
    pub async fn connect(address: impl ToSocketAddrs) -> io::Result<Self> {
        let connected = holdover::net::TcpStream::connect(address).await;
        let stream = connected.map_err(|error| match error.kind() {
            ErrorKind::AddrNotAvailable => panic!("{error}"),
            // turmoil reports a missing or unreachable host as a refused connection.
            ErrorKind::ConnectionRefused | ErrorKind::HostUnreachable | ErrorKind::TimedOut => {
                io::Error::new(ErrorKind::ConnectionRefused, "Connection refused")
            }
            _ => error,
        })?;
        if stream.peer_addr()?.ip() != stream.local_addr()?.ip() {
            tokio::time::sleep(current().latency).await;
        }
        Ok(Self(stream))
    }

    /// Shuts down the write half. Unlike on Linux, a second call fails.
    pub async fn shutdown(&mut self) -> io::Result<()> {
        self.0.try_write(&[]).map_err(|_| ErrorKind::NotConnected)?;
        self.0.shutdown().await
    }

    /// See [`holdover::net::TcpStream::into_split`].
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        self.0.into_split()
    }
}

impl UdpSocket {
    /// Binds to an address of this host.
    pub async fn bind(address: impl ToSocketAddrs) -> io::Result<Self> {
        let address = own(address).await?;
        let bound = holdover::net::UdpSocket::bind(address).await;
        bound.map(Self).map_err(|error| not_bound(error, address.ip()))
    }

    /// Sends a datagram without waiting.
    pub fn try_send_to(&self, data: &[u8], target: impl Into<SocketAddr>) -> io::Result<usize> {
        self.0.try_send_to(data, target.into())
    }
}

/// Resolves an address to bind, and panics if it has the wrong IP version.
async fn own(address: impl ToSocketAddrs) -> io::Result<SocketAddr> {
    let address = lookup_host(address).await?.next().ok_or(ErrorKind::InvalidInput)?;
    let is_v4 = current().version == IpVersion::V4;
    assert_eq!(address.is_ipv4(), is_v4, "{address} is of the other version");
    Ok(address)
}

fn not_bound(error: io::Error, address: impl std::fmt::Display) -> io::Error {
    match error.kind() {
        kind @ ErrorKind::AddrNotAvailable => {
            io::Error::new(kind, format!("{address} is not supported"))
        }
        _ => error,
    }
}
