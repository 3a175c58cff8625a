//! The design that a system shows in the experiments of the [checklists](crate::checklist).
//!
//! An experiment shows a [`Behaviour`], such as a replaced worker's write that lands before its successor has written. That
//! rules out some values of a setting: here, every `fence.advance` but `on-first-write`. The remaining ones are its
//! [`reading`]. Readings are written as a design [`file`](mod@file), or [compared](comparison) with one.
//!
//! A model has one kind of write. If a system's writes differ, the weakest one decides.

mod claims;
mod comparison;
mod file;
mod reading;

use std::collections::{BTreeMap, BTreeSet};

use holdover_events::design::guarantee::Guarantee;
use holdover_events::text::one_line;
use holdover_model::design::setting::SettingId;
use serde_json::Value;

use crate::checklist::behaviour::Behaviour;
use crate::checklist::runs::Runs;
use crate::checklist::status::Status;
use crate::checklist::{identity, takeover};
use crate::count::counted;
use crate::plan::{Plan, PlanError};
use crate::run::Finding;
use crate::system::AnySystem;
pub use comparison::Agreement;
use reading::Reading;

/// What experiments have shown of a system's design.
#[derive(Clone, Debug)]
pub struct ObservedDesign {
    name: String,
    /// Each with its evidence.
    behaviours: BTreeMap<Behaviour, String>,
    stated_guarantee: Option<Guarantee>,
    names_destination: bool,
    broken_rules: BTreeSet<String>,
    failures: Vec<String>,
    /// The reason for each experiment that showed nothing.
    gaps: Vec<String>,
    /// The result of a sweep that has found no failure.
    clean_sweep: Option<String>,
    /// What that sweep has left open.
    reservations: Vec<String>,
}

impl ObservedDesign {
    pub(crate) fn of(
        system: &AnySystem,
        runs: &mut Runs<'_>,
        takeover_workloads: &[Value],
        identity_workloads: &[Value],
    ) -> Result<Self, PlanError> {
        let simplest = [system.simplest()];
        let mut rows = takeover::results(runs, &[&simplest, takeover_workloads].concat())?;
        rows.extend(identity::results(runs, &[&simplest, identity_workloads].concat())?);
        let mut observed = Self {
            name: system.name(),
            behaviours: BTreeMap::new(),
            stated_guarantee: system.rules(&simplest[0])?.guarantee(),
            names_destination: !system.destinations().is_empty(),
            broken_rules: BTreeSet::new(),
            failures: Vec::new(),
            gaps: Vec::new(),
            clean_sweep: None,
            reservations: Vec::new(),
        };
        for trial in &runs.trials {
            for (behaviour, evidence) in trial.behaviours.take() {
                observed.behaviours.entry(behaviour).or_insert(evidence);
            }
            if let Some(finding) = &trial.run.finding {
                observed.add_failure(finding, &trial.plan);
            }
        }
        // No rule may see this, because the fault-free runs can have the same collision.
        observed.failures.extend(observed.behaviours.get(&Behaviour::SharedId).cloned());
        if observed.shows(Behaviour::ChangeRefused) || observed.shows(Behaviour::ChangeAccepted) {
            // holdover's own request has shown that, even if the workload has none for the row.
            rows.remove(takeover::ROWS.len() + identity::CHANGED_PAYLOAD_ROW);
        }
        for row in rows.iter().filter(|row| row.status == Status::NotExercised) {
            let reason = row.masked_summary();
            if !observed.gaps.contains(&reason) {
                observed.gaps.push(reason);
            }
        }
        observed.gaps.extend(runs.witnesses.near_misses().map(|near_miss| format!("{near_miss}.")));
        Ok(observed)
    }

    /// A sentence for each way in which the code has failed.
    pub fn failures(&self) -> &[String] {
        &self.failures
    }

    /// The reason for each experiment that showed nothing.
    pub fn gaps(&self) -> &[String] {
        &self.gaps
    }

    /// Explains why there is no design, if it would consist of assumptions alone.
    pub fn obstacle(&self) -> Option<String> {
        if SettingId::safeguards().any(|setting| self.reading(setting).is_some()) {
            return None;
        }
        let reasons: Vec<_> = self.failures.iter().chain(&self.gaps).map(String::as_str).collect();
        Some(one_line(&format!("No experiment showed any setting. {}", reasons.join(" "))))
    }

    /// The doubts that a safe verdict on the design must not hide.
    pub fn open_points(&self) -> Vec<String> {
        let mut points = Vec::new();
        if !self.shows(Behaviour::EarlyWriteRejected) && !self.shows(Behaviour::EarlyWriteAccepted)
        {
            points.push("No experiment got a replaced worker's write in before its successor's, so the fence is untested.".into());
        }
        if !self.reservations.is_empty() {
            points.push(format!("A quick sweep ends with this: {}.", self.reservations.join("; ")));
        }
        points
    }

    pub(crate) fn add_failure(&mut self, finding: &Finding, plan: &Plan) {
        if self.broken_rules.insert(finding.class().into()) {
            let faults: Vec<_> =
                plan.faults.iter().map(|planned| format!("`{}`", planned.fault)).collect();
            let faults = if faults.is_empty() { "no fault".into() } else { faults.join(" and ") };
            self.failures.push(format!("A run with {faults} breaks {}.", finding.headline()));
        }
    }

    pub(crate) fn add_clean_sweep(&mut self, runs: u64, reservations: Vec<String>) {
        self.clean_sweep =
            Some(format!("A quick sweep found no failure in {}.", counted(runs, "run")));
        self.reservations = reservations;
    }

    fn shows(&self, behaviour: Behaviour) -> bool {
        self.behaviours.contains_key(&behaviour)
    }

    fn reading(&self, setting: SettingId) -> Option<Reading<'_>> {
        Reading::of(setting, &self.behaviours)
    }
}
