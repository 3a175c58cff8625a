//! What happens in a run: the moments at which something could go wrong.
//!
//! ```
//! use holdover::search::{census, quiet};
//! use holdover::system::AnySystem;
//!
//! let shop = AnySystem::from(holdover::system("shop", |world| {
//!     world.client("buyer", || async { holdover::point("at-the-till").await });
//! }));
//! let (_, census) = census::of(&shop, &quiet(shop.simplest()))?;
//! let moments: Vec<_> = census.moments.iter().map(|one| one.trigger().to_string()).collect();
//! assert_eq!(moments, ["at point at-the-till of buyer, time 1"]);
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use crate::evidence::EventName;
use crate::fault::Trigger;
use crate::fs::SYNC;
use crate::plan::{Plan, PlanError, role_of};
use crate::run::{INSPECTOR, Run, watchdog};
use crate::system::AnySystem;
use crate::world::Sight;

/// A moment that a trigger can name.
///
/// ```
/// use holdover::search::{census::{self, Moment}, quiet};
///
/// # let shop = holdover::system::AnySystem::from(holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::point("at-the-till").await });
/// # }));
/// let (_, census) = census::of(&shop, &quiet(shop.simplest()))?;
/// let (host, name) = ("buyer".into(), "at-the-till".into());
/// assert_eq!(census.moments, [Moment::Point { host, name, nth: 1 }]);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Moment {
    /// A host is about to send a message that says what it is: it is at a named point.
    Message {
        /// Who sends.
        from: String,
        /// To whom.
        to: String,
        /// What kind of message.
        kind: String,
        /// How often it has reached that point, this time included.
        nth: u64,
    },
    /// A host reaches a named point that is not one of those.
    Point {
        /// Which host.
        host: String,
        /// Which point.
        name: String,
        /// How often, this time included.
        nth: u64,
    },
    /// A host is about to sync what it has written.
    Sync {
        /// Which host.
        host: String,
        /// How often, this time included.
        nth: u64,
    },
    /// An event is recorded on a host.
    Event {
        /// Which host.
        host: String,
        /// What kind of event.
        kind: EventName,
        /// How often on this host, this time included.
        nth: u64,
    },
    /// A packet with data is about to leave a host.
    Packet {
        /// Who sends.
        from: String,
        /// To whom.
        to: String,
        /// Whether it is a datagram, and not part of a connection.
        is_datagram: bool,
        /// The how-many-th between the two in this direction.
        nth: u64,
    },
}

impl Moment {
    /// Whether it is the same thing once more, or on another host of the same role.
    ///
    /// ```
    /// use holdover::search::census::Moment;
    ///
    /// let comes = |host: &str, nth| Moment::Point { host: host.into(), name: "at-the-till".into(), nth };
    /// assert!(comes("buyer-1", 1).is_like(&comes("buyer-2", 5)));
    /// assert!(!comes("buyer-1", 1).is_like(&comes("thief", 1)));
    /// ```
    pub fn is_like(&self, other: &Self) -> bool {
        let is_pair = |a: (&str, &str), b: (&str, &str)| {
            role_of(a.0) == role_of(b.0) && role_of(a.1) == role_of(b.1)
        };
        match (self, other) {
            (
                Self::Message { from, to, kind, .. },
                Self::Message { from: f, to: t, kind: k, .. },
            ) => kind == k && is_pair((from, to), (f, t)),
            (Self::Point { host, name, .. }, Self::Point { host: h, name: n, .. }) => {
                name == n && role_of(host) == role_of(h)
            }
            (Self::Sync { host, .. }, Self::Sync { host: h, .. }) => role_of(host) == role_of(h),
            (Self::Event { kind, .. }, Self::Event { kind: k, .. }) => kind == k,
            (Self::Packet { from, to, .. }, Self::Packet { from: f, to: t, .. }) => {
                is_pair((from, to), (f, t))
            }
            _ => false,
        }
    }

    /// Who sends what to whom, if that is what it is.
    fn ends(&self) -> Option<(&str, &str)> {
        match self {
            Self::Message { from, to, .. } | Self::Packet { from, to, .. } => Some((from, to)),
            _ => None,
        }
    }

    /// Every host that it names.
    fn hosts(&self) -> Vec<&str> {
        match self {
            Self::Message { from, to, .. } | Self::Packet { from, to, .. } => vec![from, to],
            Self::Point { host, .. } | Self::Sync { host, .. } | Self::Event { host, .. } => {
                vec![host]
            }
        }
    }

    /// Whether who sends has opened the connection: it spoke first.
    ///
    /// ```
    /// use holdover::search::census::Moment;
    ///
    /// # let packet = |from: &str, to: &str| {
    /// #     Moment::Packet { from: from.into(), to: to.into(), is_datagram: false, nth: 1 }
    /// # };
    /// let (request, answer) = (packet("buyer", "till"), packet("till", "buyer"));
    /// assert!(request.opens(&[]));
    /// assert!(!answer.opens(&[request]));
    /// ```
    pub fn opens(&self, before: &[Self]) -> bool {
        let Some((from, to)) = self.ends() else { return false };
        let first = before
            .iter()
            .filter_map(Self::ends)
            .find(|ends| [(ends.0, ends.1), (ends.1, ends.0)].contains(&(from, to)));
        first.is_none_or(|first| first.0 == from)
    }

    /// What waits for it.
    ///
    /// ```
    /// use holdover::fault::{Fault, PlannedFault};
    /// use holdover::search::census::Moment;
    ///
    /// // The till is gone as soon as it has sold something twice.
    /// let twice = Moment::Event { host: "till".into(), kind: "sold".into(), nth: 2 };
    /// let fault = Fault::Crash { host: "till".into(), restart_after_us: 10_000 };
    /// let planned = PlannedFault { trigger: twice.trigger(), fault };
    /// assert_eq!(planned.trigger.to_string(), "at event sold 2 of till");
    /// ```
    pub fn trigger(&self) -> Trigger {
        match self.clone() {
            Self::Message { from, kind, nth, .. } => {
                Trigger::Point { host: from, name: format!("before-{kind}"), nth }
            }
            Self::Point { host, name, nth } => Trigger::Point { host, name, nth },
            Self::Sync { host, nth } => Trigger::Point { host, name: SYNC.into(), nth },
            Self::Event { host, kind, nth } => Trigger::Event { kind, nth, host: Some(host) },
            Self::Packet { from, to, nth, .. } => Trigger::BeforePacket { from, to, nth },
        }
    }
}

/// What happens in a run.
///
/// ```
/// use std::time::Duration;
///
/// use holdover::search::{census, quiet};
///
/// let patient = holdover::system("shop", |world| {
///     world.client("buyer", || holdover::time::sleep(Duration::from_millis(300)));
/// });
/// let shop = patient.into();
/// let (_, census) = census::of(&shop, &quiet(().into()))?;
/// assert!(census.waits_us.contains(&300_000) && census.moments.is_empty());
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Default)]
pub struct Census {
    /// Every moment, in order.
    pub moments: Vec<Moment>,
    /// For how long its code waits, in microseconds, wherever it does.
    pub waits_us: BTreeSet<u64>,
    counts: BTreeMap<(String, String), u64>,
}

/// Runs a plan and notes what happens.
///
/// ```
/// use holdover::search::{census, quiet};
///
/// # let shop = holdover::system::AnySystem::from(holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::point("at-the-till").await });
/// # }));
/// let (run, census) = census::of(&shop, &quiet(shop.simplest()))?;
/// assert!(run.finding.is_none());
/// assert_eq!(census.moments.len(), 1);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
///
/// # Errors
///
/// When it cannot be run.
pub fn of(system: &AnySystem, plan: &Plan) -> Result<(Run, Census), PlanError> {
    within(system, plan, watchdog::HANG_AFTER)
}

/// Like [`of`], with the time after which the run counts as hung.
pub(super) fn within(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
) -> Result<(Run, Census), PlanError> {
    let (run, census) = watchdog::observe(system, plan, hang_after, |world| {
        let census = Rc::new(RefCell::new(Census::default()));
        let watcher = Rc::clone(&census);
        world.watch(move |sight| watcher.borrow_mut().sees(sight));
        move || census.take()
    })?;
    let mut census = census.unwrap_or_default();
    // Who looks at the system in the end is not part of it.
    census.moments.retain(|moment| !moment.hosts().contains(&INSPECTOR));
    Ok((run, census))
}

impl Census {
    fn sees(&mut self, sight: &Sight<'_>) {
        match *sight {
            Sight::Point { host, name, .. } => {
                let nth = self.count(host, name);
                let (host, name) = (host.to_owned(), name.to_owned());
                self.moments.push(Moment::Point { host, name, nth });
            }
            Sight::Syncs { host, .. } => {
                let nth = self.count(host, SYNC);
                self.moments.push(Moment::Sync { host: host.to_owned(), nth });
            }
            Sight::Sends { host, to, kind, .. } => {
                // It has just passed the point before.
                if let Some(Moment::Point { host: at, name, nth }) = self.moments.last()
                    && at == host
                    && name.strip_prefix("before-") == Some(kind)
                {
                    let (from, to, kind, nth) = (host.into(), to.into(), kind.into(), *nth);
                    self.moments.pop();
                    self.moments.push(Moment::Message { from, to, kind, nth });
                }
            }
            Sight::Event(record) => {
                let (host, kind) = (record.host.to_string(), record.event.kind());
                let nth = self.count(&host, kind.as_str());
                self.moments.push(Moment::Event { host, kind, nth });
            }
            Sight::Leaves { host, to, is_datagram, .. } if host != to => {
                let nth = self.count(host, &format!("-> {to}"));
                let (from, to) = (host.to_owned(), to.to_owned());
                self.moments.push(Moment::Packet { from, to, is_datagram, nth });
            }
            Sight::Waits { for_ns, .. } => {
                self.waits_us.insert(for_ns / 1_000);
            }
            _ => {}
        }
    }

    fn count(&mut self, host: &str, what: &str) -> u64 {
        let count = self.counts.entry((host.to_owned(), what.to_owned())).or_default();
        *count += 1;
        *count
    }
}
