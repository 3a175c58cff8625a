//! Fault triggers: a time, a failpoint, a packet, a request or an event.
//!
//! All but the first follow the system's progress, so they hit the same step regardless of latency.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::describe::Microseconds;
use crate::evidence::EventName;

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
    /// Just before one host sends another the `nth` request with a label, or the response to it.
    ///
    /// Unlike a packet's number, this keeps its place when other traffic is added. It needs decoded traffic, so it
    /// fires in a plan, but not with [`World::plan`](crate::world::World::plan).
    Site {
        /// The sender of the packet. For a response, that is the server.
        from: String,
        /// The receiver.
        to: String,
        /// The label of the request, such as `UPDATE jobs`.
        request: String,
        /// A hash that tells apart the statements with one label. `None` matches all of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        shape: Option<String>,
        /// Whether the packet belongs to the response.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_response: bool,
        /// Whether it is a later packet of its request or response.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_continuation: bool,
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
    /// An [event](Self::Event) at which a freeze [blocks](Self::blocking) the code that emits it.
    BlockingEvent {
        /// The kind.
        kind: EventName,
        /// The occurrence, counted from 1.
        nth: u64,
        /// Only events of this host count; all if `None`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        host: Option<String>,
    },
    /// After everything up to and including a time has happened. [Manually
    /// injected](crate::world::World::by_hand) faults are recorded with this trigger.
    After {
        /// The time since the start, or `None` for before the hosts boot.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_us: Option<u64>,
    },
    /// The moment of a handwritten fault. A replay looks it up in a run, and replaces it with another trigger.
    Written {
        /// The fault and its moment, such as `kill web after COMMIT`.
        words: String,
    },
}

impl Trigger {
    /// Makes a freeze at an event block the code that emits it, as it would a process of its own. A timeout that
    /// this code starts next then counts from the end of the freeze. Other triggers stay as they are.
    ///
    /// It matters only to in-process hosts with `holdover-unchanged`. Such a freeze does not end when the clients do.
    #[must_use]
    pub fn blocking(self) -> Self {
        match self {
            Self::Event { kind, nth, host } => Self::BlockingEvent { kind, nth, host },
            other => other,
        }
    }

    /// The trigger from which a [blocking](Self::blocking) one was made. It fires at the same moment.
    #[doc(hidden)]
    #[must_use]
    pub fn without_blocking(&self) -> Self {
        match self.clone() {
            Self::BlockingEvent { kind, nth, host } => Self::Event { kind, nth, host },
            other => other,
        }
    }

    pub(crate) fn blocks(&self) -> bool {
        matches!(self, Self::BlockingEvent { .. })
    }

    /// The occurrence that it waits for, if it counts any.
    #[doc(hidden)]
    pub fn nth_mut(&mut self) -> Option<&mut u64> {
        match self {
            Self::Point { nth, .. }
            | Self::BeforePacket { nth, .. }
            | Self::Site { nth, .. }
            | Self::Event { nth, .. }
            | Self::BlockingEvent { nth, .. } => Some(nth),
            Self::At { .. } | Self::After { .. } | Self::Written { .. } => None,
        }
    }

    /// Mutable references to every host name in the trigger.
    #[doc(hidden)]
    pub fn hosts_mut(&mut self) -> Vec<&mut String> {
        match self {
            Self::At { .. } | Self::After { .. } | Self::Written { .. } => vec![],
            Self::Point { host, .. } => vec![host],
            Self::Event { host, .. } | Self::BlockingEvent { host, .. } => {
                host.iter_mut().collect()
            }
            Self::BeforePacket { from, to, .. } | Self::Site { from, to, .. } => vec![from, to],
        }
    }

    /// Every host that this trigger names.
    pub fn hosts(&self) -> Vec<&str> {
        match self {
            Self::At { .. } | Self::After { .. } | Self::Written { .. } => vec![],
            Self::Point { host, .. } => vec![host],
            Self::Event { host, .. } | Self::BlockingEvent { host, .. } => {
                host.as_deref().into_iter().collect()
            }
            Self::BeforePacket { from, to, .. } | Self::Site { from, to, .. } => vec![from, to],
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
            Self::Site { from, to, request, is_response, is_continuation, nth, .. } => {
                let position = if *is_continuation { "during" } else { "before" };
                let response = if *is_response { " the response to" } else { "" };
                write!(f, "{position}{response} `{request}` (occurrence {nth} {from} -> {to})")
            }
            Self::Event { kind, nth, host } | Self::BlockingEvent { kind, nth, host } => {
                write!(f, "at event {kind} {nth}")?;
                host.iter().try_for_each(|host| write!(f, " of {host}"))
            }
            Self::Written { words } => write!(f, "as in `{words}`"),
        }
    }
}
