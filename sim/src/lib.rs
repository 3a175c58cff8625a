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
//! optionally [`time`] for `tokio::time`. [`world`] lists the sources of nondeterminism that the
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
//! More modules are exported here, as `holdover::run` and so on, with the same stability.
//! Most tests do not need them, so they are documented in the crates that define them:
//! [`holdover_harness`] has `run`, `search`, `shrink`, `report` and `trace`, and [`holdover_engine`]
//! has `evidence`, `message` and `random`.
//!
//! # Feature flags
//!
//! `reference` (default) adds the model checker as `holdover::model`, the reference system as
//! `holdover::reference`, and `Sweep::new(design)`. If you only test your own service, disable it
//! for a faster build.

pub mod accept;
#[cfg(feature = "reference")]
mod compat;
pub mod plan;
pub mod prelude;
pub mod row;
pub mod situation;

#[cfg(feature = "reference")]
#[doc(hidden)]
pub use compat::{directed, report, search, shrink, stack, zoo};
#[doc(inline)]
pub use holdover_engine::{emit, ensure, fault, fs, net, point, time, world};
#[doc(hidden)]
pub use holdover_engine::{evidence, message, random};
/// The built-in event schema and its invariants.
pub use holdover_events as events;
#[doc(inline)]
pub use holdover_harness::{database, rule, stand_in, sweep, system};
#[cfg(not(feature = "reference"))]
#[doc(hidden)]
pub use holdover_harness::{report, search, shrink};
#[doc(hidden)]
pub use holdover_harness::{run, trace};
/// Designs and the model checker.
#[cfg(feature = "reference")]
pub use holdover_model as model;
/// Unmodified Linux programs as hosts.
pub use holdover_process as process;
/// The lease and identity protocol as a system under test.
#[cfg(feature = "reference")]
pub use holdover_reference as reference;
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
