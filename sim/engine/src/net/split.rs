//! Splitting a TCP stream into read and write halves.

use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf, Ready};

use super::TcpStream;
use super::stream::{async_read, async_write};

impl TcpStream {
    /// Borrows the stream as a read half and a write half.
    pub fn split(&mut self) -> (ReadHalf<'_>, WriteHalf<'_>) {
        (ReadHalf(self), WriteHalf(self))
    }

    /// Splits the stream into owned halves that can move to different tasks.
    pub fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        let stream = Arc::new(self);
        (OwnedReadHalf(Arc::clone(&stream)), OwnedWriteHalf::new(stream))
    }
}

/// The borrowed read half from [`TcpStream::split`].
#[derive(Debug)]
pub struct ReadHalf<'a>(&'a TcpStream);

/// The borrowed write half from [`TcpStream::split`].
#[derive(Debug)]
pub struct WriteHalf<'a>(&'a TcpStream);

/// The owned read half from [`TcpStream::into_split`].
#[derive(Debug)]
pub struct OwnedReadHalf(Arc<TcpStream>);

/// The owned write half from [`TcpStream::into_split`]. Dropping it shuts down writing.
#[derive(Debug)]
pub struct OwnedWriteHalf {
    stream: Arc<TcpStream>,
    ends_with_it: bool,
}

/// The error for reuniting halves of different streams.
#[derive(Debug, thiserror::Error)]
#[error("these are halves of different connections")]
pub struct ReuniteError(pub OwnedReadHalf, pub OwnedWriteHalf);

impl OwnedReadHalf {
    /// Reassembles the stream.
    ///
    /// # Errors
    ///
    /// Returns both halves if they belong to different streams.
    pub fn reunite(self, other: OwnedWriteHalf) -> Result<TcpStream, ReuniteError> {
        if !Arc::ptr_eq(&self.0, &other.stream) {
            return Err(ReuniteError(self, other));
        }
        other.forget();
        Ok(Arc::into_inner(self.0).expect("a stream has only two halves"))
    }
}

impl OwnedWriteHalf {
    pub(super) fn new(stream: Arc<TcpStream>) -> Self {
        Self { stream, ends_with_it: true }
    }

    /// Reassembles the stream.
    ///
    /// # Errors
    ///
    /// Returns both halves if they belong to different streams.
    pub fn reunite(self, other: OwnedReadHalf) -> Result<TcpStream, ReuniteError> {
        other.reunite(self)
    }

    /// Drops this half without shutting down writing.
    pub fn forget(mut self) {
        self.ends_with_it = false;
    }
}

impl Drop for OwnedWriteHalf {
    fn drop(&mut self) {
        if self.ends_with_it {
            // Writing may already be shut down.
            let _ = self.stream.end_writes();
        }
    }
}

/// Methods common to all halves.
macro_rules! half {
    ($half:ty, |$it:ident| $stream:expr) => {
        impl $half {
            /// Returns the local address.
            ///
            /// # Errors
            ///
            /// Fails if the host has crashed.
            pub fn local_addr(&self) -> io::Result<SocketAddr> {
                self.stream().local_addr()
            }

            /// Returns the peer's address.
            ///
            /// # Errors
            ///
            /// Fails if the stream is no longer connected.
            pub fn peer_addr(&self) -> io::Result<SocketAddr> {
                self.stream().peer_addr()
            }

            /// Waits for any of the requested readiness states.
            ///
            /// # Errors
            ///
            /// Fails if the host has crashed.
            pub async fn ready(&self, interest: Interest) -> io::Result<Ready> {
                self.stream().ready(interest).await
            }

            fn stream(&self) -> &TcpStream {
                let $it = self;
                $stream
            }
        }

        impl AsRef<TcpStream> for $half {
            fn as_ref(&self) -> &TcpStream {
                self.stream()
            }
        }
    };
}

macro_rules! reads {
    ($half:ty) => {
        impl $half {
            /// See [`TcpStream::try_read`].
            ///
            /// # Errors
            ///
            /// The same as for that method.
            pub fn try_read(&self, buffer: &mut [u8]) -> io::Result<usize> {
                self.stream().try_read(buffer)
            }

            /// See [`TcpStream::peek`].
            ///
            /// # Errors
            ///
            /// The same as for that method.
            pub async fn peek(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
                self.stream().peek(buffer).await
            }

            /// See [`TcpStream::readable`].
            ///
            /// # Errors
            ///
            /// The same as for that method.
            pub async fn readable(&self) -> io::Result<()> {
                self.stream().readable().await
            }
        }

        async_read!($half);
    };
}

macro_rules! writes {
    ($half:ty) => {
        impl $half {
            /// See [`TcpStream::try_write`].
            ///
            /// # Errors
            ///
            /// The same as for that method.
            pub fn try_write(&self, buffer: &[u8]) -> io::Result<usize> {
                self.stream().try_write(buffer)
            }

            /// See [`TcpStream::writable`].
            ///
            /// # Errors
            ///
            /// The same as for that method.
            pub async fn writable(&self) -> io::Result<()> {
                self.stream().writable().await
            }
        }

        async_write!($half);
    };
}

half!(ReadHalf<'_>, |half| half.0);
half!(WriteHalf<'_>, |half| half.0);
half!(OwnedReadHalf, |half| &half.0);
half!(OwnedWriteHalf, |half| &half.stream);
reads!(ReadHalf<'_>);
reads!(OwnedReadHalf);
writes!(WriteHalf<'_>);
writes!(OwnedWriteHalf);
