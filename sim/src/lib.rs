//! Deterministic simulation testing of systems whose workers are replaced, retried and restarted.
//!
//! Your asynchronous code runs on a simulated network, clock and disk. Packets are late, connections break,
//! machines freeze, crash and come back, clocks are off, at exactly chosen moments and in thousands of
//! runs. What has to hold is checked at each event. A run that fails is made small, and replays to the last
//! packet.
//!
//! ```should_panic
//! use std::time::Duration;
//!
//! use holdover::net::UdpSocket;
//! use holdover::time::timeout;
//!
//! holdover::system("greeting", |world| {
//!     world.host("server", || async {
//!         let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
//!         let (_, client) = socket.recv_from(&mut [0; 8]).await.unwrap();
//!         socket.send_to(b"hello", client).await.unwrap();
//!     });
//!     world.client("client", || async {
//!         let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
//!         socket.send_to(b"hi", "server:80").await.unwrap();
//!         let answer = timeout(Duration::from_secs(1), socket.recv_from(&mut [0; 8])).await;
//!         assert!(answer.is_ok(), "nobody says hello");
//!     });
//! })
//! .sweep()
//! .runs(100)
//! .assert_holds(); // It does not: a datagram can be lost.
//! ```
//!
//! # What you write
//!
//! * [`system`](mod@system): who is there, what is asked of them, what their environment promises. A closure,
//!   as above, or a type.
//! * [`rule`]: what has to hold. Your events are of any type that can be printed and serialised ([`emit`]);
//!   whoever emits those of the [vocabulary](events::event) has the built-in invariants as well.
//! * [`mod@situation`]: moments that runs have to come to, so that nothing passes because nothing happened.
//! * [`row`]: the rows of an acceptance table, if a release depends on one.
//! * [`prelude`] has what most tests need.
//!
//! # What your code imports
//!
//! [`net`] for `tokio::net`, [`fs`] for `std::fs`, [`time`] for `tokio::time` (or keep tokio's own). That is
//! all that changes, and libraries such as axum and hyper run unchanged. [`world`] says what of all else can
//! be controlled, and how the rest is noticed. With [`mod@point`] and [`message`] code can name moments for
//! faults to strike at; it does not have to.
//!
//! # What it does
//!
//! * [`sweep`]: runs, many at once. What failed once is tried first.
//! * [`search`]: which runs. [`fault`]: what can go wrong in them, and when.
//! * [`run`]: one of them. [`plan`]: everything that it depends on, as data that can be saved.
//! * [`shrink`]: a failing plan, without all that the failure does not need.
//! * [`accept`]: the acceptance table. [`report`]: what people and programs are told.
//! * [`world`]: the simulation itself, for tests that plan their faults by hand. [`random`]: where all
//!   randomness comes from.

pub mod prelude;
pub mod row;

#[doc(inline)]
pub use holdover_engine::{
    emit, ensure, evidence, fault, fs, message, net, point, random, time, world,
};
/// The built-in event schema and its invariants.
pub use holdover_events as events;
#[doc(inline)]
pub use holdover_harness::{
    accept, plan, report, rule, run, search, shrink, situation, sweep, system, trace,
};
/// Designs and the model checker.
#[cfg(feature = "reference")]
pub use holdover_model as model;
/// The lease and identity protocol as a system under test.
#[cfg(feature = "reference")]
pub use holdover_reference as reference;
/// Strategies from which the work of a system is drawn, in the version that this crate understands.
pub use proptest;
