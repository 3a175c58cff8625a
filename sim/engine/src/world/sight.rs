//! What whoever watches a world gets to see while it runs.
//!
//! Evidence alone does not tell that a process was paused, that a machine went down, that a
//! message arrived. Situations are recognised by such moments.

use std::any::Any;

use bytes::Bytes;
use holdover_events::event::EventKind;

use super::{Core, Record};
use crate::fault::Fault;

/// One thing that happens, shown at the moment when it does. Times are in nanoseconds of
/// simulated time since the start of the run.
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
pub enum Sight<'a> {
    /// An evidence event is recorded.
    Event(&'a Record),
    /// A planned fault strikes and takes hold, or begins to wait for what it can take hold of.
    Struck {
        /// When.
        at_ns: u64,
        /// Which.
        fault: &'a Fault,
    },
    /// A fault that lasts is over; also one that follows from another, such as the pause of a
    /// process on a slow disk. Not shown of what a crash ends.
    Ended {
        /// When.
        at_ns: u64,
        /// Which.
        fault: &'a Fault,
    },
    /// A process stops as a whole.
    Frozen {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
    },
    /// It goes on.
    Thawed {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
    },
    /// A machine goes down; its memory is gone.
    Down {
        /// When.
        at_ns: u64,
        /// Which.
        host: &'a str,
    },
    /// It boots again.
    Up {
        /// When.
        at_ns: u64,
        /// Which.
        host: &'a str,
    },
    /// A task reaches a named point.
    Point {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
        /// Which point.
        name: &'a str,
    },
    /// A task is stopped at the named point that it has just reached.
    Held {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
        /// At which point.
        point: &'a str,
        /// Whether it is the task alone that stops, by a stall, while its process lives on.
        is_alone: bool,
    },
    /// A packet with data is about to leave a host.
    Leaves {
        /// When.
        at_ns: u64,
        /// Which host.
        host: &'a str,
        /// For which host.
        to: &'a str,
        /// Whether it is a datagram, and not part of a connection.
        is_datagram: bool,
        /// Its data.
        data: &'a Bytes,
    },
    /// A host is about to sync what it has written.
    Syncs {
        /// When.
        at_ns: u64,
        /// Which host.
        host: &'a str,
    },
    /// Code on a host begins to wait for a time, with [`time`](crate::time).
    Waits {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
        /// How long, by its own clock.
        for_ns: u64,
    },
    /// Code on a host is about to send a [message](crate::message) of a kind.
    Sends {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
        /// To which host.
        to: &'a str,
        /// What kind of message.
        kind: &'a str,
    },
    /// Code on a host [shows](super::show) something.
    Shown {
        /// When.
        at_ns: u64,
        /// On which host.
        host: &'a str,
        /// What.
        what: &'a dyn Any,
    },
}

/// What kind of sight it is.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, time::sleep, world::{RunEnd, WorldConfig}};
/// # async fn bell() { loop { sleep(Duration::from_secs(1)).await; emit("ding") } }
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # world.host("bell", bell);
/// # use std::collections::BTreeSet;
/// # use holdover::world::SightKind;
/// let (seen, sights) = std::sync::mpsc::channel();
/// world.watch(move |sight| seen.send(sight.kind()).unwrap());
/// let _ = world.run_for(Duration::from_secs(3));
/// let kinds: BTreeSet<_> = sights.try_iter().collect();
/// assert!(kinds.contains(&SightKind::Waits));
/// assert!(!kinds.contains(&SightKind::Down)); // What a test wants to see did not happen.
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SightKind {
    /// [`Sight::Event`] of this kind, which is one of the vocabulary's.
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
    /// What kind of sight it is.
    ///
    /// ```
    /// use holdover::world::{Sight, SightKind};
    ///
    /// let sight = Sight::Down { at_ns: 1_500_000_000, host: "bell" };
    /// assert_eq!(sight.kind(), SightKind::Down);
    /// ```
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
        let place = match kind {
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
        Self(1 << place)
    }

    pub fn overlaps(self, other: Self) -> bool {
        self.0 & other.0 != 0
    }
}

/// Looks at every sight.
pub(super) type Watcher = Box<dyn FnMut(&Sight<'_>)>;

/// Shows one thing that concerns a host to whoever watches. Free if nobody does.
macro_rules! see {
    ($core:expr, $host:expr, $kind:ident $(, $field:ident: $value:expr)*) => {
        if $core.watched.overlaps(const { $crate::world::Watches::only($crate::world::SightKind::$kind) }) {
            let host: &str = &$core.hosts[$host].name.clone();
            let at_ns = $core.now_ns;
            $core.see(&$crate::world::sight::Sight::$kind { at_ns, host $(, $field: $value)* });
        }
    };
}
pub(super) use see;

impl Core {
    pub(super) fn see(&mut self, sight: &Sight<'_>) {
        for watcher in &mut self.watchers {
            watcher(sight);
        }
    }
}
