//! What the environment of a system is promised to do and not to do.
//!
//! A system is tested under the faults that it has to bear. What it was promised not to meet is kept
//! from it by whoever makes plans: search, mutation and shrinking alike. A result rests on the promises,
//! so they are printed with it.

use std::collections::BTreeSet;
use std::fmt;

use crate::fault::{DiskFault, Fault, FaultKind, Microseconds, PlannedFault};

/// What a system may rely on. Nothing is relied on but what is said here, and that two things do not
/// happen unless it is said that they may: nobody is gone for good, and no disk is replaced by an
/// older backup.
///
/// ```
/// use holdover::fault::FaultKind;
/// use holdover::system::Environment;
///
/// let environment = Environment::default()
///     .never_crashes("database")
///     .never_apart("database", "worker-1")
///     .clocks_drift_at_most(200)
///     .one_may_be_gone(["worker-1", "worker-2"])
///     .without([FaultKind::DuplicateDatagrams]);
/// assert!(environment.to_string().contains("database never crashes"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Environment {
    promises: Vec<Promise>,
    /// Of each of these, one at most may never come back.
    losable: Vec<BTreeSet<String>>,
    /// Whose disk may be replaced by an older backup.
    restorable: BTreeSet<String>,
}

/// One thing that will not happen.
///
/// ```
/// use holdover::system::Promise;
///
/// // An environment prints each of its promises so.
/// assert_eq!(Promise::DriftPpmMax(200).to_string(), "clocks drift by 200 ppm at most");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Promise {
    /// Any other kind of fault than these.
    Only(BTreeSet<FaultKind>),
    /// These kinds of faults, at all.
    Without(BTreeSet<FaultKind>),
    /// These kinds of faults to some hosts.
    Never {
        /// Which hosts.
        hosts: BTreeSet<String>,
        /// Which kinds.
        kinds: BTreeSet<FaultKind>,
        /// What that means for them, after their names.
        meaning: String,
    },
    /// That two hosts do not hear each other.
    NeverApart(String, String),
    /// That clocks run faster or slower by more than this.
    DriftPpmMax(u32),
    /// That a clock is set by more than this.
    StepUsMax(u64),
}

/// The kinds of faults in which a machine goes down.
const CRASHES: [FaultKind; 5] = [
    FaultKind::Crash,
    FaultKind::CrashLoop,
    FaultKind::Tear,
    FaultKind::Restore,
    FaultKind::GoneCrash,
];

/// Those that its disk can have.
const DISK: [FaultKind; 5] =
    [FaultKind::Tear, FaultKind::Fail, FaultKind::Slow, FaultKind::Fill, FaultKind::Restore];

impl Environment {
    /// Only these kinds of faults.
    ///
    /// ```
    /// use holdover::{fault::FaultKind, system::Environment};
    ///
    /// let frosty = Environment::default().only([FaultKind::Freeze]);
    /// assert!(frosty.has(FaultKind::Freeze) && !frosty.has(FaultKind::Crash));
    /// ```
    #[must_use]
    pub fn only(self, kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        self.with(Promise::Only(kinds.into_iter().collect()))
    }

    /// None of these kinds of faults.
    ///
    /// ```
    /// use holdover::{fault::FaultKind, system::Environment};
    ///
    /// let orderly = Environment::default().without([FaultKind::ReorderDatagrams]);
    /// assert!(orderly.has(FaultKind::Freeze) && !orderly.has(FaultKind::ReorderDatagrams));
    /// ```
    #[must_use]
    pub fn without(self, kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        self.with(Promise::Without(kinds.into_iter().collect()))
    }

    /// None of these kinds of faults strikes this host.
    ///
    /// ```
    /// use holdover::{fault::FaultKind, system::Environment};
    ///
    /// let environment = Environment::default().never("till", [FaultKind::ClockStep]);
    /// assert!(environment.to_string().starts_with("till is never struck by clock-step"));
    /// ```
    #[must_use]
    pub fn never(self, host: &str, kinds: impl IntoIterator<Item = FaultKind>) -> Self {
        let kinds: BTreeSet<_> = kinds.into_iter().collect();
        let names: Vec<_> = kinds.iter().map(|kind| kind.name()).collect();
        let meaning = format!("is never struck by {}", names.join(", "));
        self.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// This machine stays up.
    ///
    /// ```
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// # let crash = |host: &str| PlannedFault {
    /// #     trigger: Trigger::At { at_us: 0 },
    /// #     fault: Fault::Crash { host: host.into(), restart_after_us: 1_000 },
    /// # };
    /// let environment = Environment::default().never_crashes("till");
    /// assert!(environment.admits(&[crash("till")]).is_err());
    /// assert!(environment.admits(&[crash("scales")]).is_ok());
    /// ```
    #[must_use]
    pub fn never_crashes(self, host: &str) -> Self {
        let (kinds, meaning) = (CRASHES.into(), "never crashes".into());
        self.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// This disk takes and keeps what is written to it, at once.
    ///
    /// ```
    /// # use holdover::fault::{DiskFault, Fault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// let full = DiskFault::Fill { host: "till".into(), free_bytes: 0, for_us: 1_000 };
    /// let full = [PlannedFault { trigger: Trigger::At { at_us: 0 }, fault: Fault::Disk(full) }];
    /// assert!(Environment::default().admits(&full).is_ok());
    /// assert!(Environment::default().disk_never_fails("till").admits(&full).is_err());
    /// ```
    #[must_use]
    pub fn disk_never_fails(self, host: &str) -> Self {
        let (kinds, meaning) = (DISK.into(), "has a disk that never fails".into());
        self.with(Promise::Never { hosts: [host.into()].into(), kinds, meaning })
    }

    /// These two are never cut off from each other.
    ///
    /// ```
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// # let cut = |to: &str| PlannedFault {
    /// #     trigger: Trigger::At { at_us: 0 },
    /// #     fault: Fault::Partition { a: vec!["till".into()], b: vec![to.into()], for_us: 1_000 },
    /// # };
    /// let environment = Environment::default().never_apart("till", "scales");
    /// assert!(environment.admits(&[cut("scales")]).is_err());
    /// assert!(environment.admits(&[cut("buyer")]).is_ok());
    /// ```
    #[must_use]
    pub fn never_apart(self, one: &str, other: &str) -> Self {
        self.with(Promise::NeverApart(one.into(), other.into()))
    }

    /// No clock runs faster or slower than true time by more millionths than this.
    ///
    /// ```
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// # let drift = |ppm| PlannedFault {
    /// #     trigger: Trigger::At { at_us: 0 },
    /// #     fault: Fault::ClockDrift { host: "till".into(), ppm, for_us: 1_000 },
    /// # };
    /// let environment = Environment::default().clocks_drift_at_most(200);
    /// assert!(environment.admits(&[drift(-200)]).is_ok());
    /// assert!(environment.admits(&[drift(300)]).is_err());
    /// ```
    #[must_use]
    pub fn clocks_drift_at_most(self, ppm: u32) -> Self {
        self.with(Promise::DriftPpmMax(ppm))
    }

    /// Nobody sets a clock by more microseconds than this.
    ///
    /// ```
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// # let set = |by_us| PlannedFault {
    /// #     trigger: Trigger::At { at_us: 0 },
    /// #     fault: Fault::ClockStep { host: "till".into(), by_us },
    /// # };
    /// let environment = Environment::default().clocks_are_set_by_at_most(5_000);
    /// assert!(environment.admits(&[set(-5_000)]).is_ok());
    /// assert!(environment.admits(&[set(6_000)]).is_err());
    /// ```
    #[must_use]
    pub fn clocks_are_set_by_at_most(self, us: u64) -> Self {
        self.with(Promise::StepUsMax(us))
    }

    /// Of these hosts, one may be gone for good: what was asked for has to settle without it.
    ///
    /// ```
    /// # use holdover::fault::{Fault, GoneFault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// # let gone = |host: &str| PlannedFault {
    /// #     trigger: Trigger::At { at_us: 0 },
    /// #     fault: Fault::Gone(GoneFault::Crash { host: host.into() }),
    /// # };
    /// let environment = Environment::default().one_may_be_gone(["till-1", "till-2"]);
    /// assert!(environment.admits(&[gone("till-1")]).is_ok());
    /// assert!(environment.admits(&[gone("till-1"), gone("till-2")]).is_err());
    /// ```
    #[must_use]
    pub fn one_may_be_gone<N: Into<String>>(mut self, of: impl IntoIterator<Item = N>) -> Self {
        self.losable.push(of.into_iter().map(Into::into).collect());
        self
    }

    /// The disk of this host may be replaced by a backup that is older than what it had synced.
    ///
    /// ```
    /// use holdover::{fault::FaultKind, system::Environment};
    ///
    /// // A backup of last night has none of today's sales: that is only tried if somebody says so.
    /// let environment = Environment::default();
    /// assert!(!environment.has(FaultKind::Restore));
    /// assert!(environment.may_be_restored("till").has(FaultKind::Restore));
    /// ```
    #[must_use]
    pub fn may_be_restored(mut self, host: &str) -> Self {
        self.restorable.insert(host.into());
        self
    }

    fn with(mut self, promise: Promise) -> Self {
        self.promises.push(promise);
        self
    }

    /// The same, but nothing makes these hosts begin anew or takes them away: they do the asking.
    pub(crate) fn sparing(self, clients: &[String]) -> Self {
        let kinds = FaultKind::ALL.iter().copied();
        let kinds: BTreeSet<_> = kinds
            .filter(|kind| CRASHES.contains(kind) || DISK.contains(kind) || kind.is_for_good())
            .collect();
        let meaning = match clients {
            [] => return self,
            [_] => "never crashes, for it does the asking",
            _ => "never crash, for they do the asking",
        };
        let hosts = clients.iter().cloned().collect();
        self.with(Promise::Never { hosts, kinds, meaning: meaning.into() })
    }

    /// The hosts of whom one may be gone for good.
    ///
    /// ```
    /// use holdover::system::Environment;
    ///
    /// let environment = Environment::default().one_may_be_gone(["till-1", "till-2"]);
    /// assert!(environment.losable().eq(["till-1", "till-2"]));
    /// ```
    pub fn losable(&self) -> impl Iterator<Item = &str> {
        self.losable.iter().flatten().map(String::as_str)
    }

    /// The hosts whose disk may be replaced by an older backup.
    ///
    /// ```
    /// use holdover::system::Environment;
    ///
    /// let environment = Environment::default().may_be_restored("till");
    /// assert!(environment.restorable().eq(["till"]));
    /// ```
    pub fn restorable(&self) -> impl Iterator<Item = &str> {
        self.restorable.iter().map(String::as_str)
    }

    /// Whether a kind of fault may strike at all.
    ///
    /// ```
    /// use holdover::{fault::FaultKind, system::Environment};
    ///
    /// let environment = Environment::default().never_crashes("till");
    /// assert!(environment.has(FaultKind::Crash), "others may still crash");
    /// assert!(!environment.has(FaultKind::GoneCrash), "but everybody comes back");
    /// ```
    pub fn has(&self, kind: FaultKind) -> bool {
        let is_excluded = self.promises.iter().any(|promise| match promise {
            Promise::Only(kinds) => !kinds.contains(&kind),
            Promise::Without(kinds) => kinds.contains(&kind),
            _ => false,
        });
        let is_possible = match kind {
            FaultKind::Restore => !self.restorable.is_empty(),
            kind if kind.is_for_good() => !self.losable.is_empty(),
            _ => true,
        };
        is_possible && !is_excluded
    }

    /// Whether the faults of a plan keep what was promised.
    ///
    /// ```
    /// use holdover::fault::{Fault, PlannedFault, Trigger};
    /// use holdover::system::Environment;
    ///
    /// let fault = Fault::Crash { host: "till".into(), restart_after_us: 1_000 };
    /// let planned = PlannedFault { trigger: Trigger::At { at_us: 0 }, fault };
    /// let environment = Environment::default().never_crashes("till");
    /// let (fault, promise) = environment.admits(&[planned]).unwrap_err();
    /// assert_eq!(fault, "crash till, restart after 1 ms");
    /// assert_eq!(promise, "till never crashes");
    /// ```
    ///
    /// # Errors
    ///
    /// When they do not: the fault, and what was promised.
    pub fn admits(&self, faults: &[PlannedFault]) -> Result<(), (String, String)> {
        for PlannedFault { fault, .. } in faults {
            self.admits_one(fault).map_err(|promise| (fault.to_string(), promise))?;
        }
        let gone: BTreeSet<_> = faults.iter().filter_map(|one| one.fault.takes_away()).collect();
        for group in &self.losable {
            if group.iter().filter(|host| gone.contains(host.as_str())).count() > 1 {
                let gone: Vec<_> = gone.into_iter().collect();
                return Err((
                    format!("{} would never come back", gone.join(", ")),
                    format!("only one of {} may be gone for good", listed(group)),
                ));
            }
        }
        Ok(())
    }

    fn admits_one(&self, fault: &Fault) -> Result<(), String> {
        if let Some(host) = fault.takes_away()
            && !self.losable.iter().any(|group| group.contains(host))
        {
            let losable: Vec<_> =
                self.losable.iter().map(|group| format!("one of {}", listed(group))).collect();
            let losable = if losable.is_empty() { "nobody".into() } else { losable.join(" and ") };
            return Err(format!("only {losable} may be gone for good"));
        }
        if let Fault::Disk(DiskFault::Restore { host, .. }) = fault
            && !self.restorable.contains(host)
        {
            return Err(format!("the disk of {host} never loses what it has synced"));
        }
        match self.promises.iter().find(|promise| promise.is_broken_by(fault)) {
            Some(promise) => Err(promise.to_string()),
            None => Ok(()),
        }
    }

    /// A fault as far as the promises allow it; `None` if they do not at all.
    pub(crate) fn fit(&self, planned: PlannedFault) -> Option<PlannedFault> {
        let PlannedFault { trigger, mut fault } = planned;
        for promise in &self.promises {
            match (promise, &mut fault) {
                (Promise::DriftPpmMax(max), Fault::ClockDrift { ppm, .. }) => {
                    let max = i32::try_from(*max).unwrap_or(i32::MAX);
                    *ppm = (*ppm).clamp(-max, max);
                }
                (Promise::StepUsMax(max), Fault::ClockStep { by_us, .. }) => {
                    let max = i64::try_from(*max).unwrap_or(i64::MAX);
                    *by_us = (*by_us).clamp(-max, max);
                }
                _ => {}
            }
        }
        self.admits_one(&fault).is_ok().then_some(PlannedFault { trigger, fault })
    }

    /// Whether a fault leaves another host of those of whom one may be gone: fewer may be there than could be.
    pub(crate) fn leaves_another(
        &self,
        fault: &Fault,
        is_there: impl Fn(&str) -> bool,
    ) -> Result<(), String> {
        let Some(gone) = fault.takes_away() else { return Ok(()) };
        let of_several = |group: &&BTreeSet<String>| group.len() > 1 && group.contains(gone);
        match self.losable.iter().find(of_several) {
            Some(group) if !group.iter().any(|host| host != gone && is_there(host)) => {
                Err(format!("one of {} may be gone, but no other one is there", listed(group)))
            }
            _ => Ok(()),
        }
    }

    /// Leaves out what would take away for good another host than the first of its kind that is gone.
    pub(crate) fn spare_the_last(&self, faults: &mut Vec<PlannedFault>) {
        for group in &self.losable {
            let of_group = |planned: &PlannedFault| {
                planned.fault.takes_away().filter(|host| group.contains(*host)).map(str::to_owned)
            };
            let gone = faults.iter().find_map(of_group);
            faults.retain(|planned| of_group(planned).is_none_or(|host| Some(host) == gone));
        }
    }
}

impl Promise {
    fn is_broken_by(&self, fault: &Fault) -> bool {
        match self {
            Self::Only(kinds) => !kinds.contains(&fault.kind()),
            Self::Without(kinds) => kinds.contains(&fault.kind()),
            Self::Never { hosts, kinds, .. } => {
                let is_struck = |host: &&str| hosts.contains(*host);
                kinds.contains(&fault.kind()) && fault.hosts().iter().any(is_struck)
            }
            Self::NeverApart(one, other) => fault.parts(one, other),
            Self::DriftPpmMax(max) => {
                matches!(fault, Fault::ClockDrift { ppm, .. } if ppm.unsigned_abs() > *max)
            }
            Self::StepUsMax(max) => {
                matches!(fault, Fault::ClockStep { by_us, .. } if by_us.unsigned_abs() > *max)
            }
        }
    }
}

fn listed(hosts: &BTreeSet<String>) -> String {
    hosts.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

impl fmt::Display for Promise {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |kinds: &BTreeSet<FaultKind>| {
            kinds.iter().map(|kind| kind.name()).collect::<Vec<_>>().join(", ")
        };
        match self {
            Self::Only(kinds) => write!(f, "nothing goes wrong but {}", names(kinds)),
            Self::Without(kinds) => write!(f, "there is no {}", names(kinds)),
            Self::Never { hosts, meaning, .. } => write!(f, "{} {meaning}", listed(hosts)),
            Self::NeverApart(one, other) => write!(f, "{one} and {other} are never cut off"),
            Self::DriftPpmMax(ppm) => write!(f, "clocks drift by {ppm} ppm at most"),
            Self::StepUsMax(us) => write!(f, "clocks are set by {} at most", Microseconds(*us)),
        }
    }
}

impl fmt::Display for Environment {
    /// What is promised, in one line.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut said: Vec<_> = self.promises.iter().map(ToString::to_string).collect();
        if self.restorable.is_empty() {
            said.push("no disk loses what it has synced".into());
        }
        match &self.losable[..] {
            [] => said.push("everybody comes back".into()),
            groups => said.extend(
                groups
                    .iter()
                    .map(|group| format!("of {} one at most is gone for good", listed(group))),
            ),
        }
        f.write_str(&said.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::{GoneFault, Trigger};

    fn planned(fault: Fault) -> PlannedFault {
        PlannedFault { trigger: Trigger::At { at_us: 0 }, fault }
    }

    fn crash(host: &str) -> Fault {
        Fault::Crash { host: host.into(), restart_after_us: 1 }
    }

    fn gone(host: &str) -> Fault {
        Fault::Gone(GoneFault::Crash { host: host.into() })
    }

    /// Each promise with a fault that breaks it and one that nearly does.
    #[test]
    fn a_promise_is_broken_by_what_it_is_about_and_by_nothing_else() {
        let cut =
            |a: &str, b: &str| Fault::Partition { a: vec![a.into()], b: vec![b.into()], for_us: 1 };
        let groups = |groups: &[&[&str]]| Fault::PartitionGroups {
            groups: groups
                .iter()
                .map(|one| one.iter().map(|host| (*host).into()).collect())
                .collect(),
            for_us: 1,
        };
        let drift = |ppm| Fault::ClockDrift { host: "a".into(), ppm, for_us: 1 };
        let step = |by_us| Fault::ClockStep { host: "a".into(), by_us };
        let any = Environment::default;
        let cases = [
            (any().never_crashes("a"), crash("a"), crash("b")),
            (any().never_apart("a", "b"), cut("b", "a"), cut("a", "c")),
            (
                any().never_apart("a", "b"),
                groups(&[&["a"], &["b"]]),
                groups(&[&["a", "b"], &["c"]]),
            ),
            (any().clocks_drift_at_most(9), drift(-10), drift(9)),
            (any().clocks_are_set_by_at_most(9), step(10), step(-9)),
            (any().only([FaultKind::Crash]), step(1), crash("a")),
            (any().without([FaultKind::Crash]), crash("a"), step(1)),
            (any().one_may_be_gone(["a"]), gone("b"), gone("a")),
        ];
        for (environment, broken, kept) in cases {
            let said = environment.to_string();
            assert!(environment.admits(&[planned(broken)]).is_err(), "{said}");
            assert_eq!(environment.admits(&[planned(kept)]), Ok(()), "{said}");
        }
    }

    #[test]
    fn what_can_be_made_to_fit_is() {
        let environment = Environment::default().clocks_drift_at_most(200);
        let drift = |ppm| planned(Fault::ClockDrift { host: "a".into(), ppm, for_us: 1 });
        assert_eq!(environment.fit(drift(-3_000)), Some(drift(-200)));
        assert_eq!(environment.never_crashes("a").fit(planned(crash("a"))), None);
    }

    #[test]
    fn of_several_one_at_most_is_gone() {
        let environment = Environment::default().one_may_be_gone(["a", "b"]);
        let mut faults = vec![planned(gone("b")), planned(crash("a")), planned(gone("a"))];
        let (_, promise) = environment.admits(&faults).unwrap_err();
        assert!(promise.contains("only one of a, b"), "{promise}");
        environment.spare_the_last(&mut faults);
        assert_eq!(faults, [planned(gone("b")), planned(crash("a"))]);
    }
}
