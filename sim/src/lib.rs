//! Deterministic simulation testing for systems that replace workers and retry requests.
//!
//! holdover runs your async code on a simulated network, clock and disk. It injects crashes, freezes,
//! partitions and other faults across thousands of runs, and checks your invariants after every
//! event. A failing run is shrunk to a minimal plan that replays exactly.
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
//! | Describe the system | [`system()`], or the [`System`](system::System) trait for generated workloads |
//! | Add servers and clients | [`World::host`](world::World::host), [`World::client`](world::World::client) |
//! | Record an event | [`emit`] |
//! | State an invariant | [`Rule`](rule::Rule) and [`holds`](rule::holds), or [`ensure!`] inside a host |
//! | Check leases and operation ids | [`Invariants`](rule::Invariants), over the [built-in events](events::event) |
//! | Limit the fault model | [`Environment`](system::Environment), [`FaultKind`](fault::FaultKind) |
//! | Add a failpoint | [`point()`] |
//! | Set a coverage goal | [`situation!`], [`Sweep::require`](sweep::Sweep::require) |
//! | Run the test | [`Sweep::assert_holds`](sweep::Sweep::assert_holds), or [`assert_finds`](sweep::Sweep::assert_finds) for a known bug |
//! | Keep failures as regression tests | [`Sweep::corpus`](sweep::Sweep::corpus) |
//!
//! # Running your code
//!
//! On Linux, link [`holdover-unchanged`](https://docs.rs/holdover-unchanged) into the test to run
//! unmodified code. On any platform, import [`net`] for `tokio::net`, [`fs`] for `std::fs`, and
//! optionally [`time`] for `tokio::time`. [`world`] lists the sources of nondeterminism that the
//! simulator controls.
//!
//! By default all hosts share one process, so a `static` is shared between them and survives a
//! simulated crash. On Linux, [`isolated`](system::Closure::isolated) gives each host its own process,
//! and runs unmodified code without another crate.
//!
//! # Running programs
//!
//! On Linux, a host can also run an unmodified program in any language, or a real PostgreSQL
//! or Redis server. Pass a `holdover::process::Program` to `World::program`. To test programs without
//! writing Rust, describe them in a system file, which `holdover init` creates.
//!
//! # Building tools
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
