//! Observes the design of a sweep's system, and compares it with the one that the system names.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use serde_json::Value;

use super::{EndsAt, Execution, Sweep, save};
use crate::checklist::runs::Runs;
use crate::design::ObservedDesign;
use crate::plan::{PlanError, SavedPlan};
use crate::rule::DesignSource;
use crate::system::Depth;
use crate::system::design_verdict::DesignVerdict;
use crate::test_output::TestProgress;

impl Sweep {
    /// Runs the experiments of both checklists. Beside the simplest workload, each gets its own further ones.
    ///
    /// The plan is that of the first experiment that has broken a rule.
    ///
    /// # Errors
    ///
    /// Fails if a workload is invalid for the system.
    #[doc(hidden)]
    pub fn run_experiments(
        &self,
        takeover_workloads: &[Value],
        identity_workloads: &[Value],
        progress: &dyn Fn(&str),
    ) -> Result<(ObservedDesign, Option<SavedPlan>), PlanError> {
        let system = self.system.without_conformance();
        let mut runs = Runs::new(&system, self.hang_after, self.stop.as_deref(), progress);
        let observed =
            ObservedDesign::of(&system, &mut runs, takeover_workloads, identity_workloads)?;
        let failed = runs.trials.iter().find(|trial| trial.run.finding.is_some());
        let plan = failed
            .map(|trial| save(&system, &trial.plan, trial.run.finding.as_ref(), trial.run.digest));
        Ok((observed, plan))
    }

    /// Unless the code has failed already, adds the result of a quick sweep, which also finds bugs that lie outside the model.
    #[doc(hidden)]
    pub fn search_beyond_design(&self, observed: &mut ObservedDesign, progress: &dyn Fn(&str)) {
        if !observed.failures().is_empty() {
            return;
        }
        let system = self.system.without_conformance();
        let quick = Self { system, ends_at: EndsAt::Failure, ..self.clone() }.depth(Depth::Quick);
        let mut execution = Execution::new(&quick, None);
        execution.run(&mut |status| {
            progress(&format!(
                "a quick sweep, {} of {} runs",
                status.progress.runs,
                status.planned_runs()
            ));
            ControlFlow::Continue(())
        });
        let (outcome, results) = execution.finish(false);
        if let Some(failure) = outcome.failures.first() {
            return observed.add_failure(&failure.finding, &failure.plan);
        }
        let mut reservations = results.reservations();
        reservations.extend(results.shortfall());
        if !outcome.divergences.is_empty() {
            reservations.push("nondeterministic runs".into());
        }
        observed.add_clean_sweep(outcome.runs, reservations);
    }

    /// Gives a system that has a design its [`DesignVerdict`], unless it has one.
    pub(crate) fn compare_with_design(&self) {
        // Building the rules may be the step that hung.
        if self.guide.hung().is_some() {
            return;
        }
        let sources = self.system.rules(&self.system.simplest()).unwrap_or_default().designs();
        if !sources.is_empty() {
            self.system.caches.design_verdict.get_or_init(|| self.design_verdict(&sources));
        }
    }

    fn design_verdict(&self, sources: &[DesignSource]) -> DesignVerdict {
        let display = TestProgress::start(self.system.name(), "observing the design");
        let progress = |step: &str| display.tell(format!("observing the design: {step}"));
        let (mut observed, failing_plan) = match self.run_experiments(&[], &[], &progress) {
            Ok(result) => result,
            Err(error) => {
                return DesignVerdict {
                    problems: vec![error.to_string()],
                    ..DesignVerdict::default()
                };
            }
        };
        let mut verdict =
            DesignVerdict { has_witness: true, failing_plan, ..DesignVerdict::default() };
        for source in sources {
            match source {
                DesignSource::Loaded(design) => {
                    let differences = observed.differences(design);
                    verdict.has_difference |= !differences.is_empty();
                    verdict.problems.extend(differences);
                    verdict.notes.extend(observed.coverage(design));
                    verdict.has_witness &= observed.has_tested(design);
                }
                DesignSource::Missing(file) => {
                    verdict.problems.push(self.propose_design(&mut observed, file, &progress));
                }
            }
        }
        let failures = observed.failures().iter();
        verdict.problems.extend(failures.map(|failure| format!("The code has failed. {failure}")));
        verdict
    }

    /// Writes the observed design beside a missing file, and says what to do with it.
    fn propose_design(
        &self,
        observed: &mut ObservedDesign,
        missing: &Path,
        progress: &dyn Fn(&str),
    ) -> String {
        let missing = std::path::absolute(missing).unwrap_or_else(|_| missing.into());
        let absence = format!("The design {} does not exist.", missing.display());
        if let Some(obstacle) = observed.obstacle() {
            return format!("{absence} {obstacle}");
        }
        self.search_beyond_design(observed, progress);
        let mut name = missing.into_os_string();
        name.push(".new");
        let file = PathBuf::from(name);
        let shown = file.display();
        match write_unless_present(&file, &observed.to_toml()) {
            Ok(()) => format!(
                "{absence} The observed one is in {shown}. Review it, and remove `.new` from its name."
            ),
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => format!(
                "{absence} {shown} differs from the observed one, and was left as it is. Remove `.new` from its name, or delete it."
            ),
            Err(error) => {
                format!("{absence} The observed one could not be written to {shown}: {error}.")
            }
        }
    }
}

/// An earlier proposal may have the user's edits, so it is never replaced.
fn write_unless_present(file: &Path, text: &str) -> io::Result<()> {
    if fs::read_to_string(file).is_ok_and(|present| present == text) {
        return Ok(());
    }
    File::create_new(file)?.write_all(text.as_bytes())
}
