//! Grouping of failures into classes, with a shrunk example of each.

use std::cell::{Cell, OnceCell};

use super::{Divergence, Failure, Outcome, Shown, Sweep};
use crate::plan::{Class, Plan, PlanError};
use crate::run::{Activity, Finding, Run, watchdog};
use crate::search::Origin;
use crate::shrink::{self, Effort, Shrunk, shrink};
use crate::system::horizon::LookAhead;

/// The most failures shrunk per finding. A broken design can fail in a third of all runs; the rest
/// remain in the sweep's list of failures.
const SHRUNK_MAX: usize = 3;

/// The step limit of a shrinking candidate, as a multiple of the failing run's steps plus a margin.
const STEPS_TIMES: u64 = 4;
const STEPS_MORE: u64 = 20_000;

/// A class of failures and one example of it.
#[derive(Clone, Debug)]
pub struct Example {
    /// The index of the example's run in the sweep.
    pub run: u64,
    /// The source of the plan.
    pub origin: Origin,
    /// The class. Without shrinking, it consists of the finding alone.
    pub class: Class,
    /// The number of failures in this class.
    pub count: usize,
    /// The result of shrinking, if the plan was shrunk.
    pub shrunk: Option<Shrunk>,
    /// The plan before shrinking.
    pub before: Plan,
    /// The replayed run.
    pub shown: Shown,
}

impl Outcome {
    /// Returns one example of each class of failures, the most harmful first, and otherwise in order of discovery.
    ///
    /// With an `effort`, the first failures of each finding are shrunk, each within that budget.
    /// The remaining faults define the class, and every failure whose plan includes them counts
    /// towards it. Failures at different [sites](Self::site_of) never share an example.
    pub fn examples(
        &self,
        effort: Option<Effort>,
        progress: &mut dyn FnMut(shrink::Progress),
    ) -> Vec<Example> {
        let mut examples: Vec<Example> = Vec::new();
        let mut shown = Vec::new();
        let mut failures: Vec<_> = self.failures.iter().collect();
        failures.sort_by_key(|failure| {
            (
                self.sweep.system.is_reported_last(failure.finding.class()),
                self.observations.rank(failure.run),
            )
        });
        for failure in failures {
            let (finding, site) =
                (failure.finding.class(), self.observations.failure_site(failure.run));
            let is_at_site =
                |example: &&mut Example| self.observations.failure_site(example.run) == site;
            let class = Class::new(finding, &failure.plan);
            let known = examples.iter_mut().filter(is_at_site).find(|one| class.covers(&one.class));
            if let Some(known) = known {
                known.count += 1;
                continue;
            }
            let is_affordable =
                shown.iter().filter(|(other, _)| *other == finding).count() < SHRUNK_MAX;
            // After an interrupt, report at once instead of shrinking.
            let effort = effort.filter(|_| is_affordable && !self.sweep.is_stopped());
            if shown.contains(&(finding, site))
                && (effort.is_none() || self.sweep.policy().saves_runs)
            {
                continue;
            }
            shown.push((finding, site));
            let example = self.example(failure, effort, progress);
            match examples.iter_mut().filter(is_at_site).find(|known| known.class == example.class)
            {
                Some(known) => known.count += 1,
                None => examples.push(example),
            }
        }
        examples
    }

    fn example(
        &self,
        failure: &Failure,
        effort: Option<Effort>,
        progress: &mut dyn FnMut(shrink::Progress),
    ) -> Example {
        let plan = &failure.plan;
        let small =
            effort.and_then(|effort| self.sweep.shrink(plan, &failure.finding, effort, progress));
        let mut small = small.map(|small| {
            let shown = if small.plan == *plan && self.sweep.has_programs() {
                self.show(failure)
            } else {
                Shown::of_plan(&self.sweep, &small.plan)
            };
            (small, shown)
        });
        // Shrinking may use boot images. If its result needs them to fail, report the original plan.
        let is_unconfirmed =
            small.take_if(|(small, shown)| shown.found() != small.finding.class()).is_some();
        let (class, mut shown) = match &small {
            Some((small, shown)) => (small.class.clone(), shown.clone()),
            None => (Class::of_finding(failure.finding.class()), self.show(failure)),
        };
        if is_unconfirmed {
            shown.divergence.get_or_insert(Divergence { seed: plan.seed, first: None });
        }
        let small = small.map(|(small, _)| small);
        let before = plan.clone();
        let Failure { run, origin, .. } = *failure;
        Example { run, origin, class, count: 1, shrunk: small, before, shown }
    }
}

impl Sweep {
    /// [Shrinks](mod@crate::shrink) a failing plan. Returns `None` if the run hung or does not
    /// reproduce.
    ///
    /// Candidates that take far more steps than the failing run are rejected.
    pub fn shrink(
        &self,
        plan: &Plan,
        finding: &Finding,
        effort: Effort,
        progress: &mut dyn FnMut(shrink::Progress),
    ) -> Option<Shrunk> {
        if matches!(finding, Finding::Hang { .. }) {
            return None;
        }
        let mut sweep = Self { system: self.system.cached_for_one_seed(), ..self.clone() };
        // The shrinker starts by running the plan itself.
        let first_run = Cell::new(None);
        let (steps_max, effort) = if let Some(runs_max) = self.policy().shrink_runs_max {
            // Otherwise an earlier heal would turn a plain failure into one that needs skipped time.
            let system = sweep.system.looking_ahead(LookAhead::ForRecovery);
            let prompt = Self { system, ..self.clone() };
            let (run, activity) = prompt.run_watched(plan, u64::MAX).ok()?;
            if run.finding.is_some() {
                sweep = prompt;
                first_run.set(Some((run, activity)));
            }
            (u64::MAX, Effort { runs_max: effort.runs_max.min(runs_max), ..effort })
        } else {
            (sweep.run_watched(plan, u64::MAX).ok()?.0.steps * STEPS_TIMES + STEPS_MORE, effort)
        };
        // A candidate is rejected after an interrupt, or if it is invalid: a smaller workload may
        // remove a host that a fault names.
        let first_site = OnceCell::new();
        let run = |plan: &Plan| {
            if self.is_stopped() {
                return None;
            }
            let (run, Activity { failure_site, .. }) =
                first_run.take().or_else(|| sweep.run_watched(plan, steps_max).ok())?;
            // The first run is the failing one. A failure elsewhere is another bug.
            run.finding.filter(|_| *first_site.get_or_init(|| failure_site.clone()) == failure_site)
        };
        let hosts = self.guide.targets().hosts;
        shrink((&self.system, &hosts), plan, finding, effort, &run, progress)
    }

    fn run_watched(&self, plan: &Plan, steps_max: u64) -> Result<(Run, Activity), PlanError> {
        let hosts = self.hosts;
        let of_hosts = plan.clone();
        watchdog::run_with_activity(&self.system, plan, self.hang_after, move |world| {
            world.limit_steps(steps_max);
            hosts(world, &of_hosts);
        })
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn failures_with_one_cause_share_an_example() {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async { Err("no money") });
        });
        let outcome = shop.sweep().seeds(0..8).run();
        let example = &outcome.examples(Some(Effort::runs(50)), &mut |_| ())[0];
        assert_eq!(example.count, 8);
        assert!(!example.before.faults.is_empty());
        assert!(example.shown.saved.plan.faults.is_empty(), "it fails without any fault");
    }
}
