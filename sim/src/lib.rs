//! Deterministic simulation testing for systems that replace workers and retry requests.
//!
//! holdover runs your async code many times on a simulated network, clock and disk. Each run has
//! different *faults*, such as a crash or a lost response, and a failing run replays exactly.
//!
//! Most tests need only the [`prelude`], and three steps:
//!
//! 1. Describe your servers and clients with [`system()`].
//! 2. Call [`sweep`](system::SystemBuilder::sweep) on the [`SystemBuilder`](system::SystemBuilder) that it returns.
//! 3. Run the sweep with [`assert_holds`](sweep::Sweep::assert_holds), which panics with a report of any failure.
//!
//! ```should_panic
//! use std::time::Duration;
//!
//! use holdover::net::UdpSocket;
//! use holdover::prelude::*;
//! use holdover::time::timeout;
//!
//! system("greeting", |world| {
//!     world.host("server", || async {
//!         let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
//!         let (_, client) = socket.recv_from(&mut [0; 8]).await.unwrap();
//!         socket.send_to(b"hello", client).await.unwrap();
//!     });
//!     world.client("client", || async {
//!         let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
//!         socket.send_to(b"hi", "server:80").await.unwrap();
//!         let response = timeout(Duration::from_secs(1), socket.recv_from(&mut [0; 8])).await;
//!         assert!(response.is_ok(), "no response");
//!     });
//! })
//! .sweep()
//! .runs(100)
//! .assert_holds(); // Fails: the client does not retry a lost datagram.
//! ```
//!
//! # Writing a test
//!
//! The [`prelude`] imports everything in this table.
//!
//! | To | Use |
//! | --- | --- |
//! | Add servers and clients | [`World::host`](world::World::host), [`World::client`](world::World::client) |
//! | Add a real database, whose data is checked automatically | `World::program`, with `Postgres` or `Redis` |
//! | Test work that outlasts its request | [`SystemBuilder::background_jobs`](system::SystemBuilder::background_jobs) |
//! | Check a property of your own | [`ensure!`] inside a host, or a [`Rule`](rule::Rule) over the events that hosts [`emit`] |
//! | Exclude some faults | [`Environment`](system::Environment) |
//! | Keep failures as regression tests | [`Sweep::corpus`](sweep::Sweep::corpus) |
//! | Gate a merge | [`Sweep::depth`](sweep::Sweep::depth), [`Sweep::strict`](sweep::Sweep::strict) |
//!
//! # Running your code
//!
//! On Linux, link [`holdover-unchanged`](https://docs.rs/holdover-unchanged) into the test to run
//! unmodified code. On any platform, import [`net`] for `tokio::net`, [`fs`] for `std::fs`, and
//! optionally [`time`] for `tokio::time`. [`holdover_engine::world`] lists the sources of nondeterminism that the
//! simulator controls. Build with `--cfg tokio_unstable`, which makes `tokio::select!` repeatable.
//!
//! By default all hosts share one process, so a `static` is shared between them and survives a
//! simulated crash. On Linux, [`isolated`](system::SystemBuilder::isolated) gives each host its own process,
//! and runs unmodified code without another crate.
//!
//! # Running programs
//!
//! On Linux, a host can also run an unmodified program in any language, or a real PostgreSQL
//! or Redis server. Pass a `holdover::process::Program` to `World::program`. To test programs without
//! writing Rust, describe them in a system file, which `holdover init` creates.
//!
//! # Going further
//!
//! The [`System`](system::System) trait generates workloads, [`point()`] adds a failpoint, and
//! [`situation!`] sets a coverage goal. [`Invariants`](rule::Invariants) checks leases and operation
//! ids over the [built-in events](events::event).
//!
//! # Stability
//!
//! This crate lists the items that tests need, which are defined in inner crates such as
//! [`holdover_harness`] and [`holdover_engine`]. An item is stable only if the manual names it.
//!
//! # Feature flags
//!
//! `reference` (default) adds the model checker as `holdover::model`, and the reference system that
//! `Sweep::new(design)` runs. If you only test your own service, disable it for a faster build.

pub mod accept;
pub mod database;
pub mod events;
pub mod evidence;
pub mod fault;
pub mod fs;
pub mod message;
#[cfg(feature = "reference")]
pub mod model;
pub mod net;
pub mod plan;
pub mod point;
pub mod prelude;
pub mod process;
pub mod random;
pub mod report;
pub mod row;
pub mod rule;
pub mod run;
pub mod search;
pub mod shrink;
pub mod situation;
pub mod stand_in;
pub mod sweep;
pub mod system;
pub mod time;
pub mod trace;
pub mod world;

#[doc(inline)]
pub use holdover_engine::point::point;
#[doc(inline)]
pub use holdover_engine::{emit, ensure};
#[doc(inline)]
pub use holdover_harness::system::system;
/// The version of proptest with which workloads are generated.
pub use proptest;

// The harness has both a macro and a module called `situation`. Shadowing the module leaves only
// the macro to export.
#[allow(unreachable_pub, hidden_glob_reexports)]
mod macros {
    pub use holdover_harness::*;
    mod situation {}
}
#[doc(inline)]
pub use macros::situation;
