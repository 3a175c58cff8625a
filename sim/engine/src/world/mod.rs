//! A simulated world: hosts, the network between them, and time.
//!
//! The engine jumps from one scheduled event to the next and runs only the affected hosts, so idle
//! time costs nothing.
//!
//! * [`World`] adds hosts, plans faults and runs. [`ByHand`] injects faults manually.
//! * [`emit`], [`emit_together`], [`ensure!`](crate::ensure), [`show`], [`host_name`], [`random`]
//!   and [`since_start`] are for code on the hosts.
//!
//! Sweeps create their own worlds. This example builds one directly and pauses a host just before
//! it responds:
//!
//! ```
//! use std::time::Duration;
//!
//! use holdover::fault::{Fault, PlannedFault, Trigger};
//! use holdover::net::{TcpListener, TcpStream};
//! use holdover::random::Seed;
//! use holdover::world::{RunEnd, World, WorldConfig};
//! use tokio::io::{AsyncReadExt, AsyncWriteExt};
//!
//! let mut world = World::new(Seed(1), WorldConfig::default());
//! world.host("server", || async {
//!     let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
//!     let (mut stream, _) = listener.accept().await.unwrap();
//!     stream.write_all(b"hello").await.unwrap();
//! });
//! world.host("client", || async {
//!     let mut stream = TcpStream::connect("server:80").await.unwrap();
//!     let mut answer = Vec::new();
//!     stream.read_to_end(&mut answer).await.unwrap();
//!     assert_eq!(answer, b"hello");
//! });
//! world.plan(PlannedFault {
//!     trigger: Trigger::BeforePacket { from: "server".into(), to: "client".into(), nth: 1 },
//!     fault: Fault::Freeze { host: "server".into(), for_us: 5_000_000 },
//! })?;
//! assert_eq!(world.run_for(Duration::from_secs(10)), RunEnd::Deadline);
//! assert_eq!(world.faults_fired().len(), 1);
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```
//!
//! # Supported code
//!
//! Hosts run async tokio code: `spawn`, `spawn_local`, channels, `select!`, timers, codecs, hyper
//! and axum. Task, timer and packet order, ports, addresses and latencies are deterministic. Hosts
//! that share memory can wake each other; that takes no simulated time and no fault affects it.
//!
//! On x86-64 Linux, `use holdover_unchanged as _;` also simulates the sockets, files, clocks, randomness
//! and threads of unmodified code. Threads then run one at a time in a seeded order, sleep in
//! simulated time, and pause and crash with their host.
//!
//! Without that crate, import [`net`](crate::net) and [`fs`](crate::fs), and optionally
//! [`time`](crate::time) (see [`HostOptions`]). Use `BTreeMap` and [`random`], and set
//! `auto_date_header(false)` on hyper servers.
//!
//! # Limits
//!
//! | Code on a host | Result |
//! | --- | --- |
//! | `tokio::net`, `spawn_blocking`, `tokio::fs` or tokio's standard streams, without `holdover-unchanged` | [`RunEnd::Panicked`], with a suggested replacement |
//! | `HashMap` order, OS randomness, or the clocks, threads, files and sockets of `std`, without `holdover-unchanged` | Runs may differ. `Sweep::check_determinism`, and saving or replaying a failure, report the first difference |
//! | Tasks that loop without simulated time advancing | [`RunEnd::Stuck`], with `tokio_unstable` |
//! | A loop that never awaits | Sweeps and replays detect it through the [`Pulse`]; [`World::run_for`] hangs |
//! | Heap allocations | Not counted towards the memory limit |
//!
//! # `--cfg tokio_unstable`
//!
//! Add this to `.cargo/config.toml`:
//!
//! ```toml
//! [build]
//! rustflags = ["--cfg", "tokio_unstable"]
//! ```
//!
//! The engine then seeds the branch order of `select!` and counts task polls. Without it, every
//! `select!` must be `biased`, and a livelock looks like a loop that never awaits. Runs are
//! otherwise identical and equally fast.

mod active;
mod alignment;
mod budget;
mod built_in;
mod by_hand;
mod caller;
mod channel;
mod client;
mod clock;
mod config;
pub(crate) mod context;
mod deferred;
mod disk;
mod effect;
mod ending;
mod engine;
mod error;
mod failed_exits;
#[doc(hidden)]
pub mod guest;
mod hooks;
mod host;
mod inject;
mod inside;
mod inspect;
mod interposer;
mod interrupted_sync;
#[doc(hidden)]
pub mod isolation;
mod link;
mod listener;
mod logged;
pub mod machine;
mod masking;
mod may_fail;
mod names;
mod network;
mod observers;
mod order;
mod orphans;
#[doc(hidden)]
pub mod own_panic;
mod polling;
mod process;
mod proxy;
mod pulse;
mod queue;
mod readiness;
mod receipt_site;
mod record;
pub(crate) mod request;
mod restart;
mod routing;
mod run_loop;
mod scheduler;
mod seat;
mod settings;
mod setup;
mod shutdown;
mod sight;
mod skip;
mod status;
mod step;
mod subnet;
#[doc(hidden)]
pub mod syscall;
mod tap;
mod teardown;
mod threads;
mod timers;
mod tls;
mod trace;
mod unknown_name;
mod watch;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use crate::random::Seed;
use context::ThreadClaim;
use engine::Core;
use process::{Boot, Process};

#[doc(hidden)]
pub use crate::kernel::file::DiskFiles;
pub use crate::kernel::file::Filesystem;
pub use crate::kernel::socket::Capacity;
pub use crate::kernel::socket::tls::TlsTerminator;
#[doc(hidden)]
pub use crate::kernel::socket::tls::{TlsEnd, TlsSession};
pub use active::Delivery;
#[doc(hidden)]
pub use built_in::emit_evidence;
pub use by_hand::{ByHand, by_hand, connections, lookup};
pub use client::Ended;
#[doc(hidden)]
pub use client::{CLIENT_SUCCEEDS, HOST_SUCCEEDS};
pub use clock::START_UNIX_NS;
#[doc(hidden)]
pub use clock::{START_TIMES_UNIX_S, nanoseconds};
pub use config::{HostOptions, RunEnd, WorldConfig};
pub use disk::{SYNC, WRITE};
pub(crate) use effect::StallId;
#[doc(hidden)]
pub use effect::{ProcessExit, RecordedRequest, SigtermHandled, UnusedFault};
pub use error::UnknownHost;
#[doc(hidden)]
pub use failed_exits::FailingServer;
pub use host::HostFacts;
pub(crate) use host::TimerId;
pub use inside::{
    broken, emit, emit_together, fail_stop, host_name, random, restores, show, since_start,
};
#[doc(hidden)]
pub use inside::{note_assertion, set_status, witness};
pub use link::LinkProfile;
pub use listener::heard_by;
#[doc(hidden)]
pub use masking::masked;
#[doc(hidden)]
pub use may_fail::WorkloadEnded;
pub use order::Order;
pub use pulse::Pulse;
#[doc(hidden)]
pub use pulse::Watched;
#[doc(hidden)]
pub use receipt_site::{ReceiptSite, ReceiptSites, SiteFlaw, StrayReceipt};
pub use record::{FiredFault, Record};
#[doc(hidden)]
pub use restart::FailedExit;
pub use restart::RestartPolicy;
pub use shutdown::{exit, sigterm};
#[doc(hidden)]
pub use sight::Watches;
pub use sight::{Sight, SightKind};
#[doc(hidden)]
pub use skip::{FastForwarded, Skip};
#[doc(hidden)]
pub use status::{HalfOpen, HostStatus, OpenConnection};
#[doc(hidden)]
pub use tap::{ArrivedPacket, SentPacket, StreamEnd, Tapped};
pub use trace::{Moment, What};
#[doc(hidden)]
pub use unknown_name::UnknownName;

/// A simulated world. See the [module documentation](self).
///
/// Hosts can be added between runs. Once a world has started, it must be the only one on its thread
/// until it is dropped.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// async fn bell() {
///     loop {
///         sleep(Duration::from_secs(1)).await;
///         emit("ding");
///     }
/// }
///
/// let mut world = World::new(Seed(1), WorldConfig::default());
/// world.host("bell", bell);
/// assert_eq!(world.run_for(Duration::from_secs(3)), RunEnd::Deadline);
/// assert_eq!(world.records().len(), 3);
/// ```
pub struct World {
    config: WorldConfig,
    machines: Vec<Machine>,
    pulse: Arc<Pulse>,
    core: Rc<RefCell<Core>>,
    thread_claim: Option<ThreadClaim>,
    isolator: Option<isolation::Isolator>,
    allows_isolation: bool,
    masks_trace: bool,
}

/// A host's boot function and its current process.
struct Machine {
    boot: Boot,
    process: Option<Process>,
    /// Runs instead of `boot`.
    guest: Option<Box<dyn guest::Guest>>,
}

impl World {
    /// Creates an empty world at time zero.
    ///
    /// # Panics
    ///
    /// Panics if the minimum latency exceeds the maximum.
    pub fn new(seed: Seed, config: WorldConfig) -> Self {
        let LinkProfile { latency_us_min, latency_us_max } = config.link;
        assert!(
            latency_us_min <= latency_us_max,
            "the smallest latency, {latency_us_min} us, exceeds the largest, {latency_us_max} us",
        );
        context::watch_panics();
        machine::seed_thread(seed);
        let core = Core::new(seed, &config);
        Self {
            config,
            machines: Vec::new(),
            pulse: Arc::default(),
            core: Rc::new(RefCell::new(core)),
            thread_claim: None,
            isolator: None,
            allows_isolation: true,
            masks_trace: true,
        }
    }
}

#[cfg(test)]
mod tests;
