//! Observations of a running world.
//!
//! Events alone do not show that a process paused, a host crashed or a message arrived. Situations
//! need those too.

use std::any::Any;

use bytes::Bytes;
use holdover_events::event::EventKind;

use super::Record;
use crate::fault::Fault;

/// An observation, passed to [watchers](super::World::watch) as it happens.
///
/// Times are in simulated nanoseconds since the start of the run.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # world.host("bell", bell);
/// # use holdover::fault::{Fault, PlannedFault, Trigger};
/// # let crash = Fault::Crash { host: "bell".into(), restart_after_us: 2_000_000 };
/// # let crash = PlannedFault { trigger: Trigger::At { at_us: 1_500_000 }, fault: crash };
/// let (seen, sights) = std::sync::mpsc::channel();
/// world.watch(move |sight| match *sight {
///     Sight::Down { at_ns, .. } => seen.send(("down", at_ns / 1_000_000)).unwrap(),
///     Sight::Up { at_ns, .. } => seen.send(("up", at_ns / 1_000_000)).unwrap(),
///     _ => {}
/// });
/// world.plan(crash)?; // After 1.5 seconds, for 2 seconds.
/// let _ = world.run_for(Duration::from_secs(5));
/// assert_eq!(sights.try_iter().collect::<Vec<_>>(), [("down", 1_500), ("up", 3_500)]);
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
#[derive(Clone, Copy, Debug)]
#[doc(alias = "Observation")]
pub enum Sight<'a> {
    /// An event is emitted.
    Event(&'a Record),
    /// A planned fault is injected, or armed to wait for its target.
    Struck {
        /// The time.
        at_ns: u64,
        /// The fault.
        fault: &'a Fault,
    },
    /// A fault ends, including a derived one such as the pause from a slow disk. Not reported for
    /// faults that a crash ends.
    Ended {
        /// The time.
        at_ns: u64,
        /// The fault.
        fault: &'a Fault,
    },
    /// A process pauses.
    Frozen {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
    },
    /// A paused process resumes.
    Thawed {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
    },
    /// A host crashes.
    Down {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
    },
    /// A host reboots.
    Up {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
    },
    /// A task reaches a failpoint.
    Point {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
        /// The failpoint.
        name: &'a str,
    },
    /// A task is paused at the failpoint it has just reached.
    Held {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
        /// The failpoint.
        point: &'a str,
        /// Whether only this task is stalled, rather than the whole process.
        is_alone: bool,
    },
    /// A packet with data is about to leave a host.
    Leaves {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
        /// The receiver.
        to: &'a str,
        /// Whether it is a datagram rather than part of a connection.
        is_datagram: bool,
        /// Its data.
        data: &'a Bytes,
    },
    /// A host is about to sync.
    Syncs {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
    },
    /// A task starts a timer of [`time`](crate::time).
    Waits {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
        /// The duration, by the host's clock.
        for_ns: u64,
    },
    /// Code on a host is about to send a [message](crate::message) of a kind.
    Sends {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
        /// The receiver.
        to: &'a str,
        /// The message kind.
        kind: &'a str,
    },
    /// Code on a host [shows](super::show) something.
    Shown {
        /// The time.
        at_ns: u64,
        /// The host.
        host: &'a str,
        /// The value.
        what: &'a dyn Any,
    },
}

/// The kind of a [`Sight`], without its fields.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SightKind {
    /// [`Sight::Event`] with a built-in event of this kind.
    Event(EventKind),
    /// [`Sight::Event`] of any other type.
    OwnEvent,
    /// [`Sight::Struck`].
    Struck,
    /// [`Sight::Ended`].
    Ended,
    /// [`Sight::Frozen`].
    Frozen,
    /// [`Sight::Thawed`].
    Thawed,
    /// [`Sight::Down`].
    Down,
    /// [`Sight::Up`].
    Up,
    /// [`Sight::Point`].
    Point,
    /// [`Sight::Held`].
    Held,
    /// [`Sight::Leaves`].
    Leaves,
    /// [`Sight::Syncs`].
    Syncs,
    /// [`Sight::Waits`].
    Waits,
    /// [`Sight::Sends`].
    Sends,
    /// [`Sight::Shown`].
    Shown,
}

impl Sight<'_> {
    /// Returns the observation's kind.
    pub fn kind(&self) -> SightKind {
        match self {
            Self::Event(record) => record
                .event
                .known()
                .map_or(SightKind::OwnEvent, |event| SightKind::Event(event.kind())),
            Self::Struck { .. } => SightKind::Struck,
            Self::Ended { .. } => SightKind::Ended,
            Self::Frozen { .. } => SightKind::Frozen,
            Self::Thawed { .. } => SightKind::Thawed,
            Self::Down { .. } => SightKind::Down,
            Self::Up { .. } => SightKind::Up,
            Self::Point { .. } => SightKind::Point,
            Self::Held { .. } => SightKind::Held,
            Self::Leaves { .. } => SightKind::Leaves,
            Self::Syncs { .. } => SightKind::Syncs,
            Self::Waits { .. } => SightKind::Waits,
            Self::Sends { .. } => SightKind::Sends,
            Self::Shown { .. } => SightKind::Shown,
        }
    }
}

/// A set of kinds of sights.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Watches(u64);

impl Watches {
    pub const ALL: Self = Self(u64::MAX);
    pub const NOTHING: Self = Self(0);

    pub fn of(kinds: &[SightKind]) -> Self {
        Self(kinds.iter().fold(0, |set, kind| set | Self::only(*kind).0))
    }

    pub fn union(all: &[Self]) -> Self {
        Self(all.iter().fold(0, |union, one| union | one.0))
    }

    pub const fn only(kind: SightKind) -> Self {
        // The kinds of events come after all others.
        const OTHERS: u32 = 14;
        let bit = match kind {
            SightKind::Struck => 0,
            SightKind::Ended => 1,
            SightKind::Frozen => 2,
            SightKind::Thawed => 3,
            SightKind::Down => 4,
            SightKind::Up => 5,
            SightKind::Point => 6,
            SightKind::Held => 7,
            SightKind::Shown => 8,
            SightKind::Sends => 9,
            SightKind::Leaves => 10,
            SightKind::Waits => 11,
            SightKind::Syncs => 12,
            SightKind::OwnEvent => 13,
            SightKind::Event(kind) => OTHERS + kind as u32,
        };
        const { assert!(EventKind::ALL.len() + OTHERS as usize <= 64) };
        Self(1 << bit)
    }

    pub fn overlaps(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

/// Reports an observation about a host. Costs nothing without watchers.
macro_rules! see {
    ($core:expr, $host:expr, $kind:ident $(, $field:ident: $value:expr)*) => {{
        use $crate::world::sight::{Sight, SightKind, Watches};
        if $core.observers.wants(const { Watches::only(SightKind::$kind) }) {
            let host: &str = &$core.hosts[$host].name.clone();
            $core.observers.see(&Sight::$kind { at_ns: $core.now_ns, host $(, $field: $value)* });
        }
    }};
}
pub(super) use see;
