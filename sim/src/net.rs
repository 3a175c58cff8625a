//! A replacement for `tokio::net` that uses the simulated network.
//!
//! See [`holdover_engine::net`](mod@holdover_engine::net) for an introduction.

#[doc(inline)]
pub use holdover_engine::net::{
    OwnedReadHalf, OwnedWriteHalf, ReadHalf, ReuniteError, TcpListener, TcpSocket, TcpStream,
    ToSocketAddrs, UdpSocket, WriteHalf, lookup_host,
};

/// The halves of a [`TcpStream`], at the paths that they have in tokio.
pub mod tcp {
    pub use super::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, ReuniteError, WriteHalf};
}
