//! Fault coverage: run and failure counts per fault and trigger.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::fault::{FaultKind, FaultName, Trigger};
use crate::plan::Plan;
use crate::run::Run;

/// Run and failure counts for a fault.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Tried {
    /// The number of runs in which the fault was injected.
    pub runs: u64,
    /// The number of those runs that failed.
    pub failed: u64,
}

/// The faults injected during a sweep.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Strikes {
    kinds: BTreeMap<FaultName, Tried>,
    moments: BTreeMap<String, BTreeMap<FaultName, Tried>>,
}

/// The distinct triggers and fault kinds of one run.
pub(super) type InjectedFaults = Vec<(String, FaultName)>;

impl Strikes {
    /// The planned faults that were injected in a run.
    pub(super) fn in_run(plan: &Plan, run: &Run) -> InjectedFaults {
        let planned = run.faults_fired.iter().filter_map(|fired| {
            let trigger = &plan.faults.get(fired.plan_index?)?.trigger;
            Some((moment(trigger), FaultName::of(&fired.fault)))
        });
        let mut injected: InjectedFaults = planned.collect();
        injected.sort_unstable();
        injected.dedup();
        injected
    }

    pub(super) fn count(&mut self, injected: InjectedFaults, has_failed: bool) {
        let add = |tried: &mut Tried| {
            tried.runs += 1;
            tried.failed += u64::from(has_failed);
        };
        let mut kinds: Vec<_> = injected.iter().map(|(_, kind)| *kind).collect();
        kinds.sort_unstable();
        kinds.dedup();
        for kind in kinds {
            add(self.kinds.entry(kind).or_default());
        }
        for (moment, kind) in injected {
            add(self.moments.entry(moment).or_default().entry(kind).or_default());
        }
    }

    /// Adds the counts of another shard.
    pub(super) fn add(&mut self, other: Self) {
        let add = |kinds: &mut BTreeMap<FaultName, Tried>, more: BTreeMap<FaultName, Tried>| {
            for (kind, Tried { runs, failed }) in more {
                let total = kinds.entry(kind).or_default();
                total.runs += runs;
                total.failed += failed;
            }
        };
        add(&mut self.kinds, other.kinds);
        for (moment, kinds) in other.moments {
            add(self.moments.entry(moment).or_default(), kinds);
        }
    }

    /// The counts for each fault that was injected, proxy faults included.
    pub fn of_names(&self) -> impl Iterator<Item = (FaultName, Tried)> {
        self.kinds.iter().map(|(name, tried)| (*name, *tried))
    }

    /// Like [`of_names`](Self::of_names), without the proxy faults.
    pub fn of_kinds(&self) -> impl Iterator<Item = (FaultKind, Tried)> {
        self.of_names().filter_map(|(name, tried)| Some((name.kind()?, tried)))
    }

    /// The counts for one trigger and kind of fault.
    pub fn at(&self, moment: &str, kind: FaultKind) -> Tried {
        self.at_name(moment, kind.into())
    }

    pub(crate) fn at_name(&self, moment: &str, name: FaultName) -> Tried {
        self.moments.get(moment).and_then(|names| names.get(&name)).copied().unwrap_or_default()
    }

    /// The counts for each trigger and fault, summed over the trigger's occurrences.
    pub fn of_moments_and_names(&self) -> impl Iterator<Item = ((&str, FaultName), Tried)> {
        self.moments.iter().flat_map(|(moment, names)| {
            names.iter().map(|(name, tried)| ((moment.as_str(), *name), *tried))
        })
    }

    /// Like [`of_moments_and_names`](Self::of_moments_and_names), without the proxy faults.
    pub fn of_moments(&self) -> impl Iterator<Item = ((&str, FaultKind), Tried)> {
        let counts = self.of_moments_and_names();
        counts.filter_map(|((moment, name), tried)| Some(((moment, name.kind()?), tried)))
    }
}

/// Describes a trigger without its occurrence number.
fn moment(trigger: &Trigger) -> String {
    match trigger.without_blocking() {
        Trigger::At { .. } | Trigger::After { .. } => "at some time".into(),
        Trigger::Point { host, name, .. } => format!("at point {name} of {host}"),
        Trigger::BeforePacket { from, to, .. } => format!("before data {from} -> {to}"),
        Trigger::Event { kind, host: None, .. } => format!("at event {kind}"),
        Trigger::Event { kind, host: Some(host), .. } => format!("at event {kind} of {host}"),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn every_failing_run_is_counted() {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async { Err("no money") });
        });
        let strikes = shop.sweep().runs(40).run().strikes;
        assert!(strikes.of_kinds().all(|(_, tried)| tried.failed == tried.runs), "every run fails");
    }
}
