//! Fault triggers: a time, a failpoint, a packet or an event.
//!
//! The last three follow the system's progress, so they hit the same step regardless of latency.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::describe::Microseconds;
use crate::evidence::EventName;

/// The start of the reserved kind of a [blocking](Trigger::blocking) trigger.
const BLOCKING: &str = "blocking: ";

/// The moment at which a planned fault is injected. Counts start at 1.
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
/// assert_eq!(world.faults_fired()[0].at_ns, 1_000_000_000); // The time of the second order.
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
    /// At a host's `nth` arrival at a failpoint.
    ///
    /// In a plan, a name that starts with `site: ` stands for a request or response that the host
    /// is about to send, such as `site: request to db: UPDATE jobs`.
    Point {
        /// The host.
        host: String,
        /// The failpoint's name.
        name: String,
        /// The occurrence, counted from 1.
        nth: u64,
    },
    /// Just before one host sends its `nth` data packet to another. The fault applies to that
    /// packet.
    ///
    /// Datagrams and TCP segments with a payload count; handshakes, bare acknowledgements and
    /// closes do not. The sending task has already run to its next `await`, but none of its output
    /// has left the host.
    BeforePacket {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// The occurrence, counted from 1.
        nth: u64,
    },
    /// Right after the `nth` event of a kind is recorded.
    ///
    /// The emitting task runs on to its next `await`. If its host freezes or crashes, it sends
    /// nothing; after a crash, its writes do not reach the disk either. Use a failpoint to stop a
    /// task immediately, or see [`blocking`](Self::blocking).
    Event {
        /// The kind.
        kind: EventName,
        /// The occurrence, counted from 1.
        nth: u64,
        /// Only events of this host count; all if `None`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        host: Option<String>,
    },
    // A saved plan's hash includes the variant index, so add new variants at the end.
    /// After everything up to and including a time has happened. [Manually
    /// injected](crate::world::World::by_hand) faults are recorded with this trigger.
    After {
        /// The time since the start, or `None` for before the hosts boot.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_us: Option<u64>,
    },
}

impl Trigger {
    /// Makes a freeze at an event block the code that emits it, as it would a process of its own. A timeout that
    /// this code starts next then counts from the end of the freeze. Other triggers stay as they are.
    ///
    /// It matters only to in-process hosts with `holdover-unchanged`. Such a freeze does not end when the clients do.
    #[must_use]
    pub fn blocking(self) -> Self {
        match self.without_blocking() {
            Self::Event { kind, nth, host } => {
                Self::Event { kind: format!("{BLOCKING}{kind}").as_str().into(), nth, host }
            }
            other => other,
        }
    }

    /// The trigger from which a [blocking](Self::blocking) one was made. It fires at the same moment.
    #[doc(hidden)]
    #[must_use]
    pub fn without_blocking(&self) -> Self {
        if let Self::Event { kind, nth, host } = self
            && let Some(kind) = kind.as_str().strip_prefix(BLOCKING)
        {
            return Self::Event { kind: kind.into(), nth: *nth, host: host.clone() };
        }
        self.clone()
    }

    pub(crate) fn blocks(&self) -> bool {
        matches!(self, Self::Event { kind, .. } if kind.as_str().starts_with(BLOCKING))
    }

    /// Every host that this trigger names.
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
        match &self.without_blocking() {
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
