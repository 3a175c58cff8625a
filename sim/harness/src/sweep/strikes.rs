//! Which faults have struck in many runs, at which moments, and in how many of those something was found.

use std::collections::BTreeMap;

use crate::fault::{FaultKind, Trigger};
use crate::plan::Plan;
use crate::run::Run;

/// Runs, and how many of them failed.
///
/// ```
/// let shop = holdover::system("shop", |world| {
///     world.host("till", || async {});
///     world.client("buyer", || async { Err("no money") });
/// });
/// let strikes = shop.sweep().runs(40).run().strikes;
/// assert!(strikes.of_kinds().all(|(_, tried)| tried.failed == tried.runs), "nobody ever has money");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Tried {
    /// In how many runs it has struck.
    pub runs: u64,
    /// In how many of these something was found.
    pub failed: u64,
}

/// What has struck in the runs of a sweep.
///
/// ```
/// # let shop = holdover::system("shop", |world| {
/// #     world.host("till", || async {});
/// #     world.client("buyer", || async { holdover::time::sleep(std::time::Duration::from_secs(1)).await });
/// # });
/// use holdover::fault::FaultKind;
///
/// let outcome = shop.sweep().runs(40).run();
/// assert!(outcome.strikes.of_kinds().map(|(_, tried)| tried.runs).sum::<u64>() >= outcome.struck);
/// assert!(outcome.strikes.of_moments().all(|((_, kind), _)| FaultKind::ALL.contains(&kind)));
/// ```
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Strikes {
    kinds: BTreeMap<FaultKind, Tried>,
    moments: BTreeMap<(String, FaultKind), Tried>,
}

/// What struck in one run: each moment and kind once.
pub(super) type Struck = Vec<(String, FaultKind)>;

impl Strikes {
    /// What has struck in a run of this plan.
    pub(super) fn in_run(plan: &Plan, run: &Run) -> Struck {
        let planned = run.faults_fired.iter().filter_map(|fired| {
            let trigger = &plan.faults.get(fired.plan_index?)?.trigger;
            Some((moment(trigger), fired.fault.kind()))
        });
        let mut struck: Struck = planned.collect();
        struck.sort_unstable();
        struck.dedup();
        struck
    }

    pub(super) fn count(&mut self, struck: Struck, has_failed: bool) {
        let add = |tried: &mut Tried| {
            tried.runs += 1;
            tried.failed += u64::from(has_failed);
        };
        let mut kinds: Vec<_> = struck.iter().map(|(_, kind)| *kind).collect();
        kinds.sort_unstable();
        kinds.dedup();
        for kind in kinds {
            add(self.kinds.entry(kind).or_default());
        }
        for at in struck {
            add(self.moments.entry(at).or_default());
        }
    }

    /// Every kind of fault that has struck.
    pub fn of_kinds(&self) -> impl Iterator<Item = (FaultKind, Tried)> {
        self.kinds.iter().map(|(kind, tried)| (*kind, *tried))
    }

    /// What came of a kind of fault at a moment.
    pub fn at(&self, moment: &str, kind: FaultKind) -> Tried {
        self.moments.get(&(moment.to_owned(), kind)).copied().unwrap_or_default()
    }

    /// The same by the moment at which it struck, whichever time that was.
    pub fn of_moments(&self) -> impl Iterator<Item = ((&str, FaultKind), Tried)> {
        self.moments.iter().map(|((moment, kind), tried)| ((moment.as_str(), *kind), *tried))
    }
}

/// A moment without saying the how-many-th it is.
fn moment(trigger: &Trigger) -> String {
    match trigger {
        Trigger::At { .. } | Trigger::After { .. } => "at some time".into(),
        Trigger::Point { host, name, .. } => format!("at point {name} of {host}"),
        Trigger::BeforePacket { from, to, .. } => format!("before data {from} -> {to}"),
        Trigger::Event { kind, host: None, .. } => format!("at event {kind}"),
        Trigger::Event { kind, host: Some(host), .. } => format!("at event {kind} of {host}"),
    }
}
