//! TCP streams.

use std::io::{self, IoSlice, IoSliceMut};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::BufMut;
use libc::{IP_TTL, IPPROTO_IP, IPPROTO_TCP, TCP_NODELAY};
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

use super::ToSocketAddrs;
use super::address::try_each;
use super::handle::{Handle, options};
use crate::kernel::socket::{Direction, Ended, Kind};

/// A simulated [`tokio::net::TcpStream`].
///
/// ```
/// # use holdover::{net::{TcpListener, TcpStream}, system};
/// # use tokio::io::{AsyncReadExt, AsyncWriteExt};
/// let shop = system("shop", |world| {
///     world.host("till", || async {
///         let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
///         while let Ok((mut buyer, _)) = listener.accept().await {
///             buyer.write_all(b"42 cents").await.unwrap();
///         }
///     });
///     world.client("buyer", || async {
///         let mut price = String::new();
///         TcpStream::connect("till:80").await?.read_to_string(&mut price).await?;
///         assert_eq!(price, "42 cents");
///         std::io::Result::Ok(())
///     });
/// });
/// let no_faults = holdover::system::Environment::default().only([]);
/// assert!(shop.environment(no_faults).sweep().runs(1).run().holds());
/// ```
#[derive(Debug)]
pub struct TcpStream(Handle);

impl TcpStream {
    pub(super) fn new(handle: Handle) -> Self {
        Self(handle)
    }

    fn handle(&self) -> &Handle {
        &self.0
    }

    /// Connects to the first of the addresses that accepts.
    ///
    /// # Errors
    ///
    /// Returns the last error if none does.
    pub async fn connect(address: impl ToSocketAddrs) -> io::Result<Self> {
        try_each(address, async |address| {
            Self::connect_to(Handle::open(Kind::Stream, address)?, address).await
        })
        .await
    }

    pub(super) async fn connect_to(handle: Handle, address: SocketAddr) -> io::Result<Self> {
        // `EINPROGRESS` is expected. A later failure is reported through `SO_ERROR`.
        match handle.with_socket(|sockets, id| sockets.connect(id, address)) {
            Err(error) if error.raw_os_error() == Some(libc::EINPROGRESS) => {}
            Ok(()) => {}
            Err(error) => return Err(error),
        }
        handle.ready(Interest::WRITABLE).await?;
        match handle.take_error()? {
            Some(error) => Err(error),
            None => Ok(Self(handle)),
        }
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
    /// Fails if the stream is no longer connected.
    pub fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_address()
    }

    /// Returns and clears the pending error (`SO_ERROR`).
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub fn take_error(&self) -> io::Result<Option<io::Error>> {
        self.0.take_error()
    }

    /// Waits for data and reads it without consuming it.
    ///
    /// # Errors
    ///
    /// Fails if the connection was reset.
    pub async fn peek(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0
            .wait(Direction::Read, |sockets, id| {
                sockets.receive(id, &mut [IoSliceMut::new(buffer)], true)
            })
            .await
    }

    /// See [`peek`](Self::peek).
    ///
    /// # Errors
    ///
    /// The same as for that method.
    pub fn poll_peek(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<usize>> {
        self.0.poll(cx, Direction::Read, |sockets, id| {
            let room = room_for(buffer, sockets.received(id));
            let length = sockets.receive(id, &mut [IoSliceMut::new(room)], true)?;
            buffer.advance(length);
            Ok(length)
        })
    }

    /// Waits for any of the requested readiness states.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
        self.0.ready(interest).await
    }

    /// Waits for data or the end of the stream.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn readable(&self) -> io::Result<()> {
        self.0.ready(Interest::READABLE).await.map(drop)
    }

    /// Waits until there is room to write.
    ///
    /// # Errors
    ///
    /// Fails if the host has crashed.
    pub async fn writable(&self) -> io::Result<()> {
        self.0.ready(Interest::WRITABLE).await.map(drop)
    }

    /// See [`readable`](Self::readable).
    ///
    /// # Errors
    ///
    /// The same as for that method.
    pub fn poll_read_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_ready(cx, Direction::Read).map_ok(drop)
    }

    /// See [`writable`](Self::writable).
    ///
    /// # Errors
    ///
    /// The same as for that method.
    pub fn poll_write_ready(&self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.0.poll_ready(cx, Direction::Write).map_ok(drop)
    }

    /// Reads without waiting.
    ///
    /// # Errors
    ///
    /// Returns `WouldBlock` if no data is available. Fails if the connection was reset.
    pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        self.try_read_vectored(&mut [IoSliceMut::new(buffer)])
    }

    /// Reads into several buffers without waiting.
    ///
    /// # Errors
    ///
    /// See [`try_read`](Self::try_read).
    pub fn try_read_vectored(&self, buffers: &mut [IoSliceMut<'_>]) -> io::Result<usize> {
        self.0.with_socket(|sockets, id| sockets.receive(id, buffers, false))
    }

    /// Appends available data to `buffer` without waiting.
    ///
    /// # Errors
    ///
    /// See [`try_read`](Self::try_read).
    pub fn try_read_buf(&self, buffer: &mut impl BufMut) -> io::Result<usize> {
        let mut room = vec![0; buffer.remaining_mut().min(64 << 10)];
        let length = self.try_read(&mut room)?;
        buffer.put_slice(&room[..length]);
        Ok(length)
    }

    /// Writes without waiting.
    ///
    /// # Errors
    ///
    /// Returns `WouldBlock` if the send buffer is full. Fails if the connection is closed.
    pub fn try_write(&self, buffer: &[u8]) -> io::Result<usize> {
        self.try_write_vectored(&[IoSlice::new(buffer)])
    }

    /// Writes from several buffers without waiting.
    ///
    /// # Errors
    ///
    /// See [`try_write`](Self::try_write).
    pub fn try_write_vectored(&self, buffers: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.with_socket(|sockets, id| sockets.send(id, buffers))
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
        /// Returns `TCP_NODELAY`. The simulation never delays small writes.
        nodelay, set_nodelay: bool = (IPPROTO_TCP, TCP_NODELAY);
        /// Returns `IP_TTL`.
        ttl, set_ttl: u32 = (IPPROTO_IP, IP_TTL);
    }

    pub(super) fn poll_read_shared(
        &self,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.0.poll(cx, Direction::Read, |sockets, id| {
            let room = room_for(buffer, sockets.received(id));
            let length = sockets.receive(id, &mut [IoSliceMut::new(room)], false)?;
            buffer.advance(length);
            Ok(())
        })
    }

    pub(super) fn poll_write_shared(
        &self,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.0.poll(cx, Direction::Write, |sockets, id| sockets.send(id, buffers))
    }

    pub(super) fn end_writes(&self) -> io::Result<()> {
        self.0.with_socket(|sockets, id| sockets.end(id, Ended::Writes))
    }

    fn stream(&self) -> &Self {
        self
    }
}

/// Implements `AsyncRead` for a type whose `stream` method returns a [`TcpStream`].
macro_rules! async_read {
    ($type:ty) => {
        impl AsyncRead for $type {
            fn poll_read(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                buffer: &mut ReadBuf<'_>,
            ) -> Poll<io::Result<()>> {
                self.stream().poll_read_shared(cx, buffer)
            }
        }
    };
}

/// Implements `AsyncWrite` for a type whose `stream` method returns a [`TcpStream`].
macro_rules! async_write {
    ($type:ty) => {
        impl AsyncWrite for $type {
            fn poll_write(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                buffer: &[u8],
            ) -> Poll<io::Result<usize>> {
                self.stream().poll_write_shared(cx, &[IoSlice::new(buffer)])
            }

            fn poll_write_vectored(
                self: Pin<&mut Self>,
                cx: &mut Context<'_>,
                buffers: &[IoSlice<'_>],
            ) -> Poll<io::Result<usize>> {
                self.stream().poll_write_shared(cx, buffers)
            }

            fn is_write_vectored(&self) -> bool {
                true
            }

            fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                Poll::Ready(Ok(()))
            }

            fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
                Poll::Ready(self.stream().end_writes())
            }
        }
    };
}

pub(super) use {async_read, async_write};

async_read!(TcpStream);
async_write!(TcpStream);

/// Initialises only `length` bytes: zeroing a whole large buffer would dominate a small read.
fn room_for<'a>(buffer: &'a mut ReadBuf<'_>, length: usize) -> &'a mut [u8] {
    // An empty buffer would make the read succeed instead of blocking.
    let length = length.max(1).min(buffer.remaining());
    buffer.initialize_unfilled_to(length)
}
