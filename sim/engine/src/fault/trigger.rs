//! When a fault strikes: at a time, at a point in the code, before a packet, at an event.
//!
//! The last three follow what the system under test does, so a fault hits the same moment
//! in every run however the latencies fall.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::describe::Microseconds;
use crate::evidence::EventName;

/// The moment at which a planned fault strikes. Counts start at 1.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// # use holdover::time::sleep;
/// # #[derive(Debug, serde::Serialize)] struct Ordered;
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("anna", || async {
///     for _ in 0..3 {
///         holdover::emit(Ordered);
///         sleep(Duration::from_secs(1)).await;
///     }
/// });
/// let trigger = Trigger::Event { kind: "ordered".into(), nth: 2, host: None };
/// let fault = Fault::Freeze { host: "anna".into(), for_us: 5_000_000 };
/// world.plan(PlannedFault { trigger, fault })?;
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// assert_eq!(world.faults_fired()[0].at_ns, 1_000_000_000); // Whenever the second order is.
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Trigger {
    /// At a time since the start of the run.
    At {
        /// The time.
        at_us: u64,
    },
    /// When a host reaches a named point for the n-th time.
    Point {
        /// Which host.
        host: String,
        /// Which point.
        name: String,
        /// The how-many-th time.
        nth: u64,
    },
    /// Just before the n-th packet with data leaves one host for another: the packet is
    /// subject to the fault.
    ///
    /// A packet with data is a TCP segment with a payload, or a datagram. Handshakes, bare
    /// acknowledgements and closes do not count. The code that wrote the data has run on to
    /// its next await, but nothing of that has left.
    BeforePacket {
        /// Who is about to send.
        from: String,
        /// To whom.
        to: String,
        /// The how-many-th packet.
        nth: u64,
    },
    /// At the n-th event of a kind: right after it is recorded.
    ///
    /// The task that emitted it runs on to its next await. Of what it still does, nothing
    /// leaves if its host freezes or crashes, and nothing reaches the disk if it crashes.
    /// Use a point to stop a task on the spot.
    Event {
        /// The kind.
        kind: EventName,
        /// The how-many-th event.
        nth: u64,
        /// Only events of this host count; all if `None`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        host: Option<String>,
    },
    // The hash of a saved plan counts the variants, so new ones stand last.
    /// When all has happened that happens until a time since the start of the run: where a test
    /// stands that has run until then, and [strikes by hand](crate::world::World::by_hand).
    After {
        /// The time; `None` if nothing has happened yet: then the fault is there when the hosts boot.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_us: Option<u64>,
    },
}

impl Trigger {
    /// Every host that this trigger names.
    ///
    /// ```
    /// # use holdover::fault::Trigger;
    /// let answer = Trigger::BeforePacket { from: "shop".into(), to: "anna".into(), nth: 1 };
    /// assert_eq!(answer.hosts(), ["shop", "anna"]);
    /// assert!(Trigger::At { at_us: 1_000_000 }.hosts().is_empty());
    /// ```
    pub fn hosts(&self) -> Vec<&str> {
        match self {
            Self::At { .. } | Self::After { .. } | Self::Event { host: None, .. } => vec![],
            Self::Point { host, .. } | Self::Event { host: Some(host), .. } => vec![host],
            Self::BeforePacket { from, to, .. } => vec![from, to],
        }
    }
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At { at_us } => write!(f, "at {}", Microseconds(*at_us)),
            Self::After { at_us: Some(at_us) } => write!(f, "after {}", Microseconds(*at_us)),
            Self::After { at_us: None } => write!(f, "before the start"),
            Self::Point { host, name, nth } => write!(f, "at point {name} of {host}, time {nth}"),
            Self::BeforePacket { from, to, nth } => {
                write!(f, "before data packet {nth} {from} -> {to}")
            }
            Self::Event { kind, nth, host: None } => write!(f, "at event {kind} {nth}"),
            Self::Event { kind, nth, host: Some(host) } => {
                write!(f, "at event {kind} {nth} of {host}")
            }
        }
    }
}
