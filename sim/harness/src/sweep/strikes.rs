//! Fault coverage: run and failure counts per fault and trigger.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::fault::{FaultKind, Trigger};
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
    kinds: BTreeMap<FaultKind, Tried>,
    moments: BTreeMap<String, BTreeMap<FaultKind, Tried>>,
}

/// The distinct triggers and fault kinds of one run.
pub(super) type InjectedFaults = Vec<(String, FaultKind)>;

impl Strikes {
    /// The planned faults that were injected in a run.
    pub(super) fn in_run(plan: &Plan, run: &Run) -> InjectedFaults {
        let planned = run.faults_fired.iter().filter_map(|fired| {
            let trigger = &plan.faults.get(fired.plan_index?)?.trigger;
            Some((moment(trigger), fired.fault.kind()))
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
        let add = |kinds: &mut BTreeMap<FaultKind, Tried>, more: BTreeMap<FaultKind, Tried>| {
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

    /// The counts for each kind of fault that was injected.
    pub fn of_kinds(&self) -> impl Iterator<Item = (FaultKind, Tried)> {
        self.kinds.iter().map(|(kind, tried)| (*kind, *tried))
    }

    /// The counts for one trigger and kind of fault.
    pub fn at(&self, moment: &str, kind: FaultKind) -> Tried {
        self.moments.get(moment).and_then(|kinds| kinds.get(&kind)).copied().unwrap_or_default()
    }

    /// The counts for each trigger and kind of fault, summed over the trigger's occurrences.
    pub fn of_moments(&self) -> impl Iterator<Item = ((&str, FaultKind), Tried)> {
        self.moments.iter().flat_map(|(moment, kinds)| {
            kinds.iter().map(|(kind, tried)| ((moment.as_str(), *kind), *tried))
        })
    }
}

/// Describes a trigger without its occurrence number.
fn moment(trigger: &Trigger) -> String {
    match trigger {
        Trigger::At { .. } | Trigger::After { .. } | Trigger::Written { .. } => {
            "at some time".into()
        }
        Trigger::Point { host, name, .. } => format!("at point {name} of {host}"),
        Trigger::BeforePacket { from, to, .. } => format!("before data {from} -> {to}"),
        Trigger::Site { from, to, request, .. } => format!("at `{request}` {from} -> {to}"),
        Trigger::Event { kind, host, .. } | Trigger::BlockingEvent { kind, host, .. } => match host
        {
            Some(host) => format!("at event {kind} of {host}"),
            None => format!("at event {kind}"),
        },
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
