//! Learns what the commands of [`same_result`](crate::rule::Rule::same_result) rules print without faults.

use std::sync::Arc;
use std::time::Duration;

use holdover_history::{Bound, History};

use super::{Made, References};
use crate::rule::Reference;
use crate::run::history::replicas;
use crate::run::reference_plan::{ALL_TIMINGS, ReferencePlan};
use crate::system::calibrations::Calibration;
use crate::system::references::Observation;
use crate::world::Pulse;

/// The time for the jobs of systems whose output still changes after the usual wait. The settle timeout limits it.
const LONG_WAIT: Duration = Duration::from_secs(300);

/// Fewer runs do not show what varies.
const RUNS_MIN: usize = 3;

/// The timings of the references for a part of the workload: two networks, late clients and two clock steps.
const PARTIAL_TIMINGS: [u8; 5] = [0, 3, 4, 7, 8];

impl References<'_> {
    /// What these rules' commands print after the whole workload.
    pub(in crate::run) fn calibration(
        &self,
        rules: &[String],
        settles_within: Duration,
    ) -> Arc<Calibration> {
        self.system.calibration(self.plan, &self.pulse, |pulse| {
            calibrate(self, rules, LONG_WAIT.min(settles_within), pulse)
        })
    }

    /// The references with the requests of a run, whose jobs get this `wait`. Each is made when it is taken.
    pub(in crate::run) fn partial(
        &self,
        run: &History,
        bound: Bound,
        wait: Duration,
    ) -> impl Iterator<Item = Option<Made>> {
        PARTIAL_TIMINGS.into_iter().map(move |index| {
            let whole = ReferencePlan::timed(self.system, self.plan, &self.hosts, index, wait);
            self.matched(&whole, run, &self.baseline(), bound)
        })
    }

    pub(in crate::run) fn learn(
        &self,
        runs: impl Iterator<Item = Made>,
        rule: &str,
    ) -> Option<Arc<Reference>> {
        let runs: Vec<_> = runs.map(|made| (made.recipe, made.observation)).collect();
        learn(self, &runs, rule).ok()
    }
}

fn calibrate(
    references: &References<'_>,
    rules: &[String],
    long_wait: Duration,
    pulse: &Pulse,
) -> Calibration {
    let after = |wait: Duration| {
        let recipe = |index| {
            ReferencePlan::timed(references.system, references.plan, &references.hosts, index, wait)
        };
        let recipes = ALL_TIMINGS.map(recipe);
        let observations = references.observe_all(&recipes, pulse);
        let runs: Vec<_> = recipes.into_iter().zip(observations).collect();
        let rules = rules.iter().map(|rule| (rule.clone(), learn(references, &runs, rule)));
        let secrets = runs[0].1.secrets.clone();
        Calibration { wait, rules: rules.collect(), secrets }
    };
    let calibration = after(references.wait);
    if long_wait <= references.wait {
        return calibration;
    }
    let mut late = references.timed(0);
    late.wait = long_wait;
    let late = references.observe_all(&[late], pulse).remove(0);
    // Hosts with plain timers can use up the step limit in a long wait, which then shows nothing.
    let is_final = late.outputs.as_ref().is_none_or(|(late, clocks)| {
        calibration.rules.iter().all(|(rule, reference)| {
            reference
                .as_ref()
                .is_ok_and(|reference| reference.compare(&late[rule], *clocks).is_ok())
        })
    });
    if is_final { calibration } else { after(long_wait) }
}

/// Compares the outputs of a rule's command in several references, or says why they do not agree.
fn learn(
    references: &References<'_>,
    runs: &[(ReferencePlan, Arc<Observation>)],
    rule: &str,
) -> Result<Arc<Reference>, String> {
    let outputs = |is_shifted: bool| {
        let runs = runs.iter().filter(|(recipe, _)| (recipe.clock_step_us != 0) == is_shifted);
        let passed = runs.filter_map(|(_, observation)| observation.outputs.as_ref());
        passed.map(|(outputs, clocks)| (&*outputs[rule], *clocks)).collect::<Vec<_>>()
    };
    if outputs(false).len() < RUNS_MIN {
        let failure = runs.iter().find_map(|(_, observation)| observation.failure.as_deref());
        return Err(format!(
            "most fault-free runs fail, the first with {}.",
            failure.unwrap_or("other requests")
        ));
    }
    let learned = Reference::learn(&outputs(false), &outputs(true), &replicas(&references.hosts));
    learned.map(Arc::new).map_err(|diff| {
        let changes = diff.lines().map(str::trim).filter(|line| line.starts_with(['+', '-']));
        format!(
            "fault-free runs print different rows, such as `{}`. That is a race, or the command should leave \
             those rows out.",
            changes.take(4).collect::<Vec<_>>().join("` and `")
        )
    })
}
