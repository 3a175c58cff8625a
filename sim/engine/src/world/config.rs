//! What a world and its hosts are like, and why a run of it ends.

use serde::{Deserialize, Serialize};

use super::{Capacity, LinkProfile, Order};

/// What a world is like.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// // Whoever needs more steps than this does not get anywhere.
/// let config = WorldConfig { steps_max: 10_000, ..WorldConfig::default() };
/// let mut world = World::new(Seed(1), config);
/// world.host("bell", bell);
/// let end = world.run_for(Duration::from_secs(60));
/// assert_eq!(end, RunEnd::OutOfSteps { host: "bell".into() });
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WorldConfig {
    /// How long packets travel.
    pub link: LinkProfile,
    /// How much sockets hold.
    pub capacity: Capacity,
    /// How the order of packets is drawn that could arrive in any.
    pub order: Order,
    /// How often hosts with plain timers are run, and so by how much such a timer may be
    /// late, beyond the millisecond to which tokio rounds it up.
    pub timer_resolution_us: u64,
    /// How often a disk that a plan restores is backed up.
    pub backup_every_us: u64,
    /// How large the blocks of disks are. Who reads and writes past the cache (`O_DIRECT`) has to keep to
    /// them: what works with the usual 512 bytes fails where they have 4,096.
    pub block_bytes: u64,
    /// How many steps a run may take: happenings and runs of hosts.
    pub steps_max: u64,
    /// How often the tasks of one host may be run at one instant. More than that is a host
    /// that does not let time pass.
    pub polls_at_instant_max: u64,
    /// How much memory events and packets on their way may take, in bytes.
    ///
    /// What the code on the hosts allocates itself is not in it: that cannot be told apart
    /// from the memory of other runs in this process.
    pub memory_max_bytes: u64,
}

impl Default for WorldConfig {
    fn default() -> Self {
        Self {
            link: LinkProfile { latency_us_min: 1_000, latency_us_max: 20_000 },
            capacity: Capacity::default(),
            order: Order::default(),
            timer_resolution_us: 1_000,
            backup_every_us: 1_000,
            block_bytes: 512,
            steps_max: 10_000_000,
            polls_at_instant_max: 200_000,
            memory_max_bytes: 1 << 30,
        }
    }
}

/// What a host is like.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// let steps = |plain_timers| {
///     let mut world = World::new(Seed(1), WorldConfig::default());
///     world.host_with("bell", HostOptions { plain_timers }, bell);
///     let _ = world.run_for(Duration::from_secs(3));
///     world.steps()
/// };
/// assert!(steps(true) > 100 * steps(false));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HostOptions {
    /// Its code, or a library that it uses, calls tokio's timers directly.
    ///
    /// The engine cannot see such timers and runs the host every
    /// [`timer_resolution_us`](WorldConfig::timer_resolution_us). Without them, idle time
    /// costs nothing; code then uses [`time`](crate::time) instead. Tokio's timers still
    /// fire there, but only when the host is run for another reason.
    pub plain_timers: bool,
}

impl Default for HostOptions {
    fn default() -> Self {
        Self { plain_timers: true }
    }
}

/// Why a run ended.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// world.host("bell", || async { panic!("the rope is torn") });
/// match world.run_for(Duration::from_secs(3)) {
///     RunEnd::Panicked { host, message } => {
///         assert_eq!(host, "bell");
///         assert!(message.starts_with("the rope is torn"));
///     }
///     end => panic!("the bell is broken, and the run ends with {end:?}"),
/// }
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use = "a run may have ended because a host panicked"]
pub enum RunEnd {
    /// An observer has seen enough.
    Stopped,
    /// The time is up.
    Deadline,
    /// Nothing is left that could happen.
    Idle,
    /// The budget of steps is used up.
    OutOfSteps {
        /// The host whose tasks were run most often.
        host: String,
    },
    /// The budget of memory is used up.
    OutOfMemory {
        /// The host whose events and packets take most of it.
        host: String,
    },
    /// Tasks on a host are run again and again without any time passing: they wake
    /// themselves or each other, or wait for times that have come already.
    Stuck {
        /// On which host.
        host: String,
    },
    /// Code on a host says that something does not hold: see [`ensure!`](crate::ensure). A
    /// [client](super::World::client) whose work ends in an error says so, too.
    Broken {
        /// On which host.
        host: String,
        /// The name of what has to hold.
        rule: String,
        /// What it means, in one sentence.
        explanation: String,
    },
    /// A task on a host panicked.
    Panicked {
        /// On which host.
        host: String,
        /// The message, with its place in the source.
        message: String,
    },
}
