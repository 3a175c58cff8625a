//! The settings and shared results of runs that look ahead. `run/horizon` has the mechanism.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use holdover_history::History;
use holdover_history::rules::late::{Recurrences, Repetition};

use super::memo::Memo;

/// When a run with programs and faults continues after its final checks.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum LookAhead {
    #[default]
    Always,
    /// Only if that changes the result, which takes another run to find out. An observer then sees
    /// exactly the run that is reported.
    IfDecisive,
    /// Only until a late recovery. Such a run fails only if it would fail with `Always`.
    ForRecovery,
    Never,
}

/// Something that a host does, without the parts that vary. Hosts are named by their role.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Action {
    Sends { from: String, to: String, size: usize },
    Emits { host: String, event: String },
    Syncs { host: String },
}

/// What tells apart the violations of one rule, in the same way in any run of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Symptom {
    pub(crate) rule: String,
    /// The request to a stand-in, in the words of reports.
    pub(crate) site: Option<String>,
    /// Its keys, values or rows. Empty if those are unknown.
    pub(crate) details: BTreeSet<String>,
    /// Set if it may be the retry of one of the workload's writes to a stand-in.
    pub(crate) retried: Option<Repetition>,
}

impl Symptom {
    /// A symptom without parts.
    pub(crate) fn of_rule(rule: &str) -> Self {
        Self { rule: rule.into(), site: None, details: BTreeSet::new(), retried: None }
    }
}

/// A detail that has occurred at this many stops belongs to a periodic job, or to a lasting change.
const RECURRING_FROM: usize = 3;

/// The violations of one rule at one site in a fault-free run.
struct Drift {
    first: Duration,
    /// The times at which each detail was seen. `None` if a violation had no details.
    details: Option<BTreeMap<String, BTreeSet<Duration>>>,
}

impl Drift {
    /// The details, if they all recur. Otherwise another run may well have others.
    fn regular_details(&self) -> Option<&BTreeMap<String, BTreeSet<Duration>>> {
        self.details.as_ref().filter(|all| all.values().all(|times| times.len() >= RECURRING_FROM))
    }
}

/// The effect of time alone on a workload.
#[derive(Default)]
pub(crate) struct Control {
    /// The time that the fault-free run reached.
    pub(crate) reached: Duration,
    drifts: BTreeMap<(String, Option<String>), Drift>,
    /// The actions that occurred during the workload, and never again.
    pub(crate) work: BTreeSet<Action>,
    pub(crate) recurrences: Recurrences,
    /// All of the run, if the system has stand-ins.
    pub(crate) history: Option<Arc<History>>,
}

impl Control {
    /// Notes a violation that was seen at this time.
    pub(crate) fn add(&mut self, Symptom { rule, site, details, .. }: Symptom, at: Duration) {
        let new = || Drift { first: at, details: Some(BTreeMap::new()) };
        let drift = self.drifts.entry((rule, site)).or_insert_with(new);
        match &mut drift.details {
            Some(known) if !details.is_empty() => {
                for detail in details {
                    known.entry(detail).or_default().insert(at);
                }
            }
            unknown => *unknown = None,
        }
    }

    fn drift(&self, symptom: &Symptom) -> Option<&Drift> {
        self.drifts.get(&(symptom.rule.clone(), symptom.site.clone()))
    }

    /// The time by which the fault-free run had all of this symptom, if it did.
    pub(crate) fn broken_at(&self, symptom: &Symptom) -> Option<Duration> {
        if symptom.retried.as_ref().is_some_and(|retry| !self.recurrences.explain(retry)) {
            return None;
        }
        let drift = self.drift(symptom)?;
        let Some(known) = drift.regular_details() else { return Some(drift.first) };
        let add = |at: Duration, detail| Some(at.max(*known.get(detail)?.first()?));
        symptom.details.iter().try_fold(drift.first, add)
    }

    /// Whether other violations of a symptom's rule can be told from it.
    pub(crate) fn is_distinctive(&self, symptom: &Symptom) -> bool {
        symptom.site.is_some() || self.drift(symptom).and_then(Drift::regular_details).is_some()
    }
}

/// A rule's result in a run that skips as little time as it can afford.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rerun {
    Holds,
    Breaks { has_skipped: bool },
    Inconclusive,
}

#[derive(Clone, Default)]
pub(crate) struct Horizon {
    pub(crate) look_ahead: LookAhead,
    pub(crate) controls: Memo<Control>,
    pub(crate) reruns: Memo<Rerun>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn symptom(site: Option<&str>, details: &[&str]) -> Symptom {
        let details = details.iter().map(|detail| (*detail).to_owned()).collect();
        Symptom { site: site.map(Into::into), details, ..Symptom::of_rule("once") }
    }

    fn hours(count: u64) -> Duration {
        Duration::from_secs(count * 3_600)
    }

    #[test]
    fn a_periodic_violation_explains_only_its_own_kind() {
        let mut control = Control::default();
        for hour in 1..=5 {
            control.add(symptom(None, &["report"]), hours(hour));
            control.add(symptom(None, &["expired"]), hours(hour + 3));
        }
        assert_eq!(control.broken_at(&symptom(None, &["report"])), Some(hours(1)));
        assert_eq!(control.broken_at(&symptom(None, &["report", "expired"])), Some(hours(4)));
        assert_eq!(control.broken_at(&symptom(None, &["report", "charge"])), None);
        assert_eq!(control.broken_at(&symptom(Some("POST /charges"), &["report"])), None);
        assert!(control.is_distinctive(&symptom(None, &["report"])));
    }

    #[test]
    fn details_that_do_not_recur_tell_nothing_apart() {
        let mut control = Control::default();
        for (hour, word) in (1..).zip(["ash", "elm", "oak", "yew"]) {
            control.add(symptom(None, &[word]), hours(hour));
        }
        assert_eq!(control.broken_at(&symptom(None, &["fir"])), Some(hours(1)));
        assert!(!control.is_distinctive(&symptom(None, &["fir"])));
    }
}
