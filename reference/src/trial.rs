//! Simulation of designs that passed the checker.
//!
//! Ablation and repair [confirm](holdover_model::trial) their results with a sweep. A failing run
//! is shrunk, saved and attributed to the settings that cause it.
//!
//! ```
//! use holdover_reference::trial::Trials;
//! use holdover_model::design::Design;
//!
//! let directory = tempfile::tempdir()?;
//! let trials = Trials { runs: 20, jobs: 1, save: directory.path().into() };
//! assert_eq!(trials.objection(&Design::named("push-before-ready")?), None);
//! let objection = trials.objection(&Design::named("highest-seen")?).unwrap();
//! assert_eq!(objection.violation.invariant.as_str(), "no-stale-effect");
//! assert!(objection.replay.starts_with("holdover replay "));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use std::path::PathBuf;

use holdover_model::design::Design;
use holdover_model::design::setting::SettingSet;
use holdover_model::invariant::{InvariantId, Violation};
use holdover_model::trial::Objection;

use crate::work::Plan;
use holdover_harness::run::Finding;
use holdover_harness::shrink::Effort;
use holdover_harness::sweep::Shown;

const SHRINK_RUNS: u64 = 400;

/// Options for simulating a design.
#[derive(Clone, Debug)]
pub struct Trials {
    /// The number of runs that a design must pass.
    pub runs: u64,
    /// The number of parallel runs.
    pub jobs: usize,
    /// The directory for failing plans.
    pub save: PathBuf,
}

impl Trials {
    /// Sweeps a design and returns its first failure, if any.
    pub fn objection(&self, design: &Design) -> Option<Objection> {
        let sweep = crate::sweep(design.clone()).runs(self.runs).jobs(self.jobs);
        let failure = sweep.clone().first_failure()?;
        let small =
            sweep.shrink(&failure.plan, &failure.finding, Effort::runs(SHRINK_RUNS), &mut |_| ());
        let (plan, finding) =
            small.map_or((failure.plan, failure.finding), |small| (small.plan, small.finding));
        let replay = match Shown::of_plan(&sweep, &plan).saved.save(&self.save) {
            Ok(file) => format!("holdover replay {}", file.display()),
            Err(error) => format!("none, the plan could not be saved: {error}"),
        };
        let because = plan.of().map_or_default(|plan| responsible_settings(&plan));
        Some(Objection { violation: violation(&finding), because, replay })
    }
}

/// Converts a finding to a violation. Findings that name no invariant count as failures to settle.
fn violation(finding: &Finding) -> Violation {
    let broken = InvariantId::ALL.iter().find(|invariant| invariant.as_str() == finding.class());
    Violation {
        invariant: broken.copied().unwrap_or(InvariantId::EveryOperationSettles),
        explanation: finding.explanation(),
        subject: finding.subject().cloned().unwrap_or_default(),
    }
}

/// The settings that each make the plan pass when reset to their safe default. If there are none, returns all that
/// differ from the default.
fn responsible_settings(plan: &Plan) -> SettingSet {
    let design = &plan.work.design;
    let differing: Vec<_> = design
        .differences(&Design::default())
        .into_iter()
        .filter(|change| !change.setting.is_claim())
        .collect();
    let helps = |design: Design| {
        let mut plan = plan.clone();
        plan.work.design = design;
        let run = crate::run(&plan);
        run.is_ok_and(|run| run.finding.is_none())
    };
    let helping = differing.iter().filter(|change| helps(design.with(**change)));
    let helping: SettingSet = helping.map(|change| change.setting).collect();
    if helping.is_empty() {
        return differing.iter().map(|change| change.setting).collect();
    }
    helping
}
