//! The simulated network as `tokio::net`: change one import and the same code runs here.
//!
//! A host's name is its address: `TcpStream::connect("server:80")`.
//!
//! ```
//! // use tokio::net::{TcpListener, TcpStream, UdpSocket};
//! use holdover::net::{TcpListener, TcpStream, UdpSocket};
//! # use std::time::Duration;
//! # use holdover::{random::Seed, world::{RunEnd, World}};
//!
//! # let mut world = World::new(Seed(1), Default::default());
//! world.host("server", || async {
//!     let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
//!     while listener.accept().await.is_ok() {}
//! });
//! world.client("client", || async {
//!     assert!(TcpStream::connect("server:80").await.is_ok());
//!     assert!(TcpStream::connect("server:81").await.is_err()); // Nobody listens there.
//! });
//! # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
//! ```
//!
//! These sockets are there in a simulation only. Code that is also to run on a machine takes them by a
//! feature of its crate, which only its tests switch on:
//!
//! ```text
//! #[cfg(feature = "simulated")]
//! use holdover::net::{TcpListener, TcpStream};
//! #[cfg(not(feature = "simulated"))]
//! use tokio::net::{TcpListener, TcpStream};
//! ```
//!
//! They have the methods of tokio's, and do the same: where theirs are not said to differ, see
//! [there](https://docs.rs/tokio/latest/tokio/net/index.html). What differs: a connection leaves no
//! `TIME_WAIT` behind, and who has one with a machine that is gone waits for ever, where a real one gives up
//! after a quarter of an hour.

mod address;
mod handle;
mod listener;
mod socket;
mod split;
mod stream;
mod udp;

pub use address::{ToSocketAddrs, lookup_host};
pub use listener::TcpListener;
pub use socket::TcpSocket;
pub use split::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, ReuniteError, WriteHalf};
pub use stream::TcpStream;
pub use udp::UdpSocket;

/// The same names as in `tokio::net::tcp`.
pub mod tcp {
    pub use super::{OwnedReadHalf, OwnedWriteHalf, ReadHalf, ReuniteError, WriteHalf};
}
