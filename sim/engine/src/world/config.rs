//! World and host options, and the result of a run.

use serde::{Deserialize, Serialize};

use super::{Capacity, LinkProfile, Order};

/// The configuration of a [`World`](super::World).
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// // Treat more steps than this as a runaway.
/// let config = WorldConfig { steps_max: 10_000, ..WorldConfig::default() };
/// let mut world = World::new(Seed(1), config);
/// world.host("bell", bell);
/// let end = world.run_for(Duration::from_secs(60));
/// assert_eq!(end, RunEnd::OutOfSteps { host: "bell".into() });
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct WorldConfig {
    /// The network latency.
    pub link: LinkProfile,
    /// The socket buffer sizes.
    pub capacity: Capacity,
    /// The strategy for ordering racing packets.
    pub order: Order,
    /// The interval at which hosts with plain timers are run. Such timers can be late by this much,
    /// in addition to tokio's rounding to milliseconds.
    pub timer_resolution_us: u64,
    /// The backup interval of disks that the plan restores.
    pub backup_every_us: u64,
    /// The disk block size, to which `O_DIRECT` I/O must be aligned.
    pub block_bytes: u64,
    /// The step limit. Queue entries and host activations each count as a step.
    pub steps_max: u64,
    /// The number of task polls on one host at one instant that counts as a livelock.
    pub polls_at_instant_max: u64,
    /// The memory limit for events and in-flight packets. Allocations by the code under test are
    /// not counted, because runs share the process's heap.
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

/// The configuration of a host.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct HostOptions {
    /// Whether the host's code or its libraries use tokio's timers directly.
    ///
    /// The engine cannot see those timers, so it runs the host every
    /// [`timer_resolution_us`](WorldConfig::timer_resolution_us). Set this to `false` and use
    /// [`time`](crate::time) to skip idle time. Tokio's timers then fire only when the host runs
    /// for another reason.
    pub plain_timers: bool,
}

impl Default for HostOptions {
    fn default() -> Self {
        Self { plain_timers: true }
    }
}

/// The reason why a run ended.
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
    /// The awaited condition was met, or an observer stopped the run.
    Stopped,
    /// The deadline was reached.
    Deadline,
    /// No further event is scheduled.
    Idle,
    /// The step limit was exceeded.
    OutOfSteps {
        /// The host whose tasks were run most often.
        host: String,
    },
    /// The memory limit was exceeded.
    OutOfMemory {
        /// The host whose events and packets take most of it.
        host: String,
    },
    /// A livelock: a host's tasks keep running without simulated time advancing.
    Stuck {
        /// The host.
        host: String,
    },
    /// An [`ensure!`](crate::ensure) failed, or a [client](super::World::client) returned an error.
    Broken {
        /// The host.
        host: String,
        /// The violated rule.
        rule: String,
        /// A one-sentence description of the violation.
        explanation: String,
    },
    /// A task on a host panicked.
    Panicked {
        /// The host.
        host: String,
        /// The message and its source location.
        message: String,
    },
    /// The run has reached the moment at which a command visits one of its hosts.
    #[doc(hidden)]
    Halted,
}
