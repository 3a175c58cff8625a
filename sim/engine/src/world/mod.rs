//! A simulated world: hosts, the network between them, and time.
//!
//! The engine is driven by events. It keeps a queue of what will happen and when, takes the
//! next instant, lets it happen, and runs only the hosts that it concerns, each until it is
//! idle. Time between two events costs nothing.
//!
//! * [`World`] adds hosts, plans faults and runs. Who writes a scenario step by step strikes
//!   [by hand](World::by_hand): between two runs, or [from code on a host](by_hand()).
//! * [`emit`], [`emit_together`], [`ensure!`](crate::ensure), [`show`], [`host_name`], [`random`],
//!   [`since_start`] are for the code on the hosts.
//!
//! A sweep makes its worlds by itself. By hand it goes like this: two hosts, one of which is
//! frozen just before its answer leaves.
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
//! # Whose code can run here
//!
//! Any that is asynchronous on tokio: `tokio::spawn` and `spawn_local`, channels, `select!`,
//! tokio's timers, codecs, hyper, axum. What has to change is where sockets and files come
//! from, one line for each import: [`net`](crate::net) stands for `tokio::net`, [`fs`](crate::fs) for `std::fs`,
//! [`time`](crate::time) for `tokio::time` (or keep tokio's own, see [`HostOptions`]).
//! Randomness comes from [`random`]. The tests run an HTTP service made with axum.
//!
//! # What cannot be controlled, and how it is noticed
//!
//! | in the code on a host | what happens |
//! | --- | --- |
//! | `spawn_blocking`, and so `tokio::fs`, `lookup_host`, standard input and output | with `holdover-unchanged` it is a thread of the host, see below; without, the task panics, and the run ends as [`RunEnd::Panicked`] with the host's name and what to use instead |
//! | sockets of `tokio::net` | the same: the runtime has no I/O driver |
//! | tasks that wake themselves or each other for ever, timers of zero | [`RunEnd::Stuck`] names the host; needs `tokio_unstable`, see below |
//! | code that neither ends nor awaits | nothing inside of the process can interrupt it; a `Sweep` and a replay notice it from another thread, by the [`Pulse`], and name seed, plan and host; a plain [`World::run_for`] waits for ever |
//! | the order of a `HashMap`, `getrandom`, `Instant::now`, `SystemTime::now`, a real thread, real files and sockets of `std` | intercepted only with `holdover-unchanged`, see below; if it changes the run, two runs of one seed differ, which `check_determinism` finds, and so does saving or replaying a failure: the first moment that differs is named, with its time and host |
//! | memory that the code allocates itself | not counted: only events and packets are |
//!
//! What is deterministic without any help: the order of tasks, of timers, of packets and of
//! `biased` selects, ports, addresses, latencies, [`random`], `tokio::time::Instant` and
//! [`time::unix_now`](crate::time::unix_now).
//!
//! Hash keys, the machine's randomness and its clocks are not replaced here, because that takes
//! functions of libc, for the whole process. The crate `holdover-unchanged` does it, on Linux: with
//! `use holdover_unchanged as _;` in a test they are the host's, and no code has to change. Threads are then the
//! host's, too: they take turns in an order that the seed gives, sleep and wait in simulated time, freeze and crash
//! with their host, and a panic on one of them ends the run as one in a task does. Without it,
//! use `BTreeMap`, [`random`] and [`time`](crate::time); with hyper's servers,
//! `auto_date_header(false)`.
//!
//! # With `--cfg tokio_unstable`
//!
//! Tokio lets its own randomness be seeded and its tasks be counted in its unstable interface
//! only. This repository sets it in `.cargo/config.toml`; in yours, do the same:
//!
//! ```toml
//! [build]
//! rustflags = ["--cfg", "tokio_unstable"]
//! ```
//!
//! Then the order in which a `select!` without `biased` polls comes from the run's seed, and
//! a busy loop is [`RunEnd::Stuck`]. Without it that order is the operating system's, so a
//! `select!` has to be `biased`, and a busy loop looks like code that never awaits. The runs
//! are the same in both cases, and as fast.
//!
//! Hosts that share memory can wake each other; that takes no time and no fault can stop it.

mod budget;
mod by_hand;
mod caller;
mod client;
mod clock;
mod config;
pub(crate) mod context;
mod disk;
mod effect;
mod engine;
mod error;
mod host;
mod inject;
mod inside;
mod inspect;
mod link;
mod listener;
mod logged;
pub mod machine;
mod names;
mod network;
mod order;
mod orphans;
mod polling;
mod pulse;
mod queue;
mod record;
mod run_loop;
mod setup;
mod sight;
mod step;
#[doc(hidden)]
pub mod syscall;
mod teardown;
mod threads;
mod throttle;
mod trace;
mod watch;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use crate::random::Seed;
use context::Lives;
use engine::Core;
use host::{Boot, Process};

pub use crate::kernel::socket::Capacity;
pub use by_hand::{ByHand, by_hand, connections, lookup};
#[doc(hidden)]
pub use client::CLIENT_SUCCEEDS;
pub use client::Ended;
pub use clock::START_UNIX_NS;
#[doc(hidden)]
pub use clock::nanoseconds;
pub use config::{HostOptions, RunEnd, WorldConfig};
pub use disk::{SYNC, WRITE};
pub use effect::Delivery;
pub(crate) use effect::StallId;
pub use error::UnknownHost;
pub use host::HostFacts;
pub(crate) use host::TimerId;
#[doc(hidden)]
pub use inside::witness;
pub use inside::{
    broken, emit, emit_together, fail_stop, host_name, random, restores, show, since_start,
};
pub use listener::heard_by;
pub use network::LinkProfile;
pub use order::Order;
pub use pulse::Pulse;
pub use record::{FiredFault, Record};
#[doc(hidden)]
pub use sight::Watches;
pub use sight::{Sight, SightKind};
pub use trace::{Moment, What};

/// A simulated world. See the [module](self).
///
/// Hosts can be added at any time between two runs. From its first run on a world stays on its thread and
/// is the only one there until it is dropped.
///
/// What its methods do is shown with this bell:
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
    lives: Option<Lives>,
}

/// What a host runs each time it boots, and what runs there now.
struct Machine {
    boot: Boot,
    process: Option<Process>,
}

impl World {
    /// A world without hosts, at time zero.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
    /// let mut world = World::new(Seed(1), WorldConfig::default());
    /// assert_eq!(world.run_for(Duration::from_secs(3)), RunEnd::Idle); // Nobody is there.
    /// ```
    pub fn new(seed: Seed, config: WorldConfig) -> Self {
        let LinkProfile { latency_us_min, latency_us_max } = config.link;
        assert!(
            latency_us_min <= latency_us_max,
            "the smallest latency, {latency_us_min} us, exceeds the largest, {latency_us_max} us",
        );
        context::watch_panics();
        machine::world_begins(seed);
        let core = Core::new(seed, &config);
        Self {
            config,
            machines: Vec::new(),
            pulse: Arc::default(),
            core: Rc::new(RefCell::new(core)),
            lives: None,
        }
    }
}
