//! Detects state that outlives a run of in-process hosts, as that in a `static` does.
//!
//! A plan determines its run, so two runs of one plan differ only if something outside the simulation has changed in
//! between. State that no packet, event or file shows is not detected.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::run::{Finding, Run, watchdog};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::world::World;

/// Fault-free runs of one plan have differed.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct SurvivingState {
    /// The in-process host on which they first differ, if that is known.
    pub(super) host: Option<String>,
}

/// A fault-free plan with the results of the runs that the survey has made of it.
pub(super) struct Repeats {
    plan: Plan,
    /// Each digest, and whether its run has passed. A panic alone changes no digest.
    results: Vec<([u8; 32], bool)>,
}

impl Repeats {
    pub(super) fn of(plan: &Plan) -> Self {
        Self { plan: plan.clone(), results: Vec::new() }
    }

    /// Keeps the result if the run is one of this plan.
    pub(super) fn add(&mut self, plan: &Plan, run: &Run) {
        if *plan == self.plan && !has_hung(run) {
            self.results.push(result_of(run));
        }
    }

    /// Compares the runs, after making a second if there is only one. A plan that fails is repeated for its report anyway.
    pub(super) fn surviving_state(
        mut self,
        system: &AnySystem,
        hang_after: Duration,
    ) -> Option<SurvivingState> {
        let (_, has_passed) = self.results.first()?;
        if !has_passed || system.interface().is_file() {
            return None;
        }
        let in_process = system.rehearse(&self.plan).ok().filter(World::has_in_process_hosts);
        let guests = in_process?.guests();
        // As in a census.
        let system = system.looking_ahead(LookAhead::Never);
        let repeat = |prepare: fn(&mut World)| {
            let run = watchdog::run(&system, &self.plan, hang_after, prepare);
            run.ok().filter(|run| !has_hung(run))
        };
        if self.results.len() == 1 {
            self.results.push(result_of(&repeat(|_| ())?));
        }
        if self.results.iter().all(|result| *result == self.results[0]) {
            return None;
        }
        if self.results.iter().any(|(_, has_passed)| !has_passed) {
            system.note_spoiled_process();
        }
        // State that only the first run changes, such as a set of seen keys, leaves later runs equal.
        let first_to_differ = || {
            let one = repeat(World::record_trace)?.trace;
            let other = repeat(World::record_trace)?.trace;
            let (moment, _) = one.into_iter().zip(other).find(|(one, other)| one != other)?;
            Some(moment.host?.to_string())
        };
        let host = first_to_differ();
        if host.as_ref().is_some_and(|host| guests.contains(host)) {
            return None;
        }
        Some(SurvivingState { host })
    }
}

fn result_of(run: &Run) -> ([u8; 32], bool) {
    (run.digest, run.finding.is_none())
}

fn has_hung(run: &Run) -> bool {
    matches!(run.finding, Some(Finding::Hang { .. }))
}
