//! The result of a sweep.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Divergence, Observations, Strikes, Sweep, Tally};
use crate::plan::Plan;
use crate::rule::Subscription;
use crate::run::Finding;
use crate::search::Origin;

/// A failing run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Failure {
    /// The run's index in the sweep.
    pub run: u64,
    /// The source of the plan.
    pub origin: Origin,
    /// The plan, before shrinking.
    pub plan: Plan,
    /// The reason for the failure.
    pub finding: Finding,
    /// The digest of the run; all zeros if it hung.
    #[serde(with = "hex")]
    pub digest: [u8; 32],
}

/// The result of a [`Sweep`].
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The sweep's configuration.
    pub sweep: Sweep,
    /// The number of runs completed. It is lower than requested if a run hung or the sweep ended
    /// early.
    pub runs: u64,
    /// The number of runs from random seeds. Unlike matrix cells and mutated plans, these are
    /// independent samples of the profile.
    pub seeds_drawn: u64,
    /// The total number of events.
    pub events: u64,
    /// The number of runs in which a fault was injected.
    pub struck: u64,
    /// Run and failure counts per fault and trigger.
    pub strikes: Strikes,
    /// The elapsed real time.
    pub wall: Duration,
    /// The size of the fault matrix; 0 if the sweep does not use it.
    pub matrix_cells: u64,
    /// The runs that failed, in order.
    pub failures: Vec<Failure>,
    /// The nondeterministic runs, in order, if determinism was checked.
    pub divergences: Vec<Divergence>,
    /// The number of runs that reached each situation.
    pub tally: Tally,
    pub(crate) observations: Observations,
    /// The events that a rule subscribes to but never received, as `rule: event`. These parts of
    /// the rule were not checked.
    pub unheard: Vec<String>,
    /// The entries of which `unheard` has the texts.
    pub(crate) unheard_subscriptions: Vec<Subscription>,
    /// SHA-256 over the runs' digests in their order.
    pub digest: [u8; 32],
}

impl Outcome {
    /// Whether the sweep was [stopped](Sweep::stopped_by) before its last run.
    pub fn was_stopped(&self) -> bool {
        self.runs < self.sweep.run_count() && self.sweep.is_stopped()
    }

    /// Whether no run failed and none diverged.
    pub fn found_nothing(&self) -> bool {
        self.failures.is_empty() && self.divergences.is_empty()
    }

    /// The number of runs that reached the named situation.
    pub fn reached(&self, name: &str) -> u64 {
        self.tally.of(name).map_or(0, |reached| reached.runs)
    }

    /// The names of the situations that no run reached.
    pub fn unreached(&self) -> Vec<&str> {
        self.tally.unreached().collect()
    }

    /// The throughput in real time.
    pub fn runs_per_second(&self) -> f64 {
        per_second(self.runs, self.wall)
    }

    /// An upper bound on the failure rate of random seeds: 3/N for N passing seeds, at 95%
    /// confidence. Seeds that [share their boots](crate::system::System::shared_boots) count once.
    /// `None` if a run failed or none used a random seed.
    pub fn failure_rate_below(&self) -> Option<f64> {
        rate_bound(self.observations.independent_of(self.seeds_drawn))
            .filter(|_| self.found_nothing())
    }

    /// The first failure of each class of findings.
    pub fn first_of_each_class(&self) -> Vec<&Failure> {
        let mut findings = BTreeSet::new();
        self.failures.iter().filter(|failure| findings.insert(failure.finding.class())).collect()
    }

    /// The label of the request behind a failure, such as `POST /refund`. It exists if the system has
    /// programs, and events are the evidence.
    pub fn site_of(&self, failure: &Failure) -> Option<&str> {
        self.observations.failure_site(failure.run).map(|site| site.label.as_str())
    }
}

pub(super) fn per_second(runs: u64, wall: Duration) -> f64 {
    as_float(runs) / wall.as_secs_f64().max(1e-9)
}

/// The rule of three.
pub(super) fn rate_bound(passing_seeds: u64) -> Option<f64> {
    (passing_seeds > 0).then(|| (3.0 / as_float(passing_seeds)).min(1.0))
}

#[allow(clippy::cast_precision_loss, reason = "counts stay far below 2^53")]
fn as_float(count: u64) -> f64 {
    count as f64
}

#[cfg(test)]
mod tests {

    #[test]
    fn the_failure_rate_bound_is_three_over_n() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let outcome = shop.sweep().seeds(0..20).run();
        assert_eq!(outcome.failure_rate_below(), Some(0.15));
    }
}
