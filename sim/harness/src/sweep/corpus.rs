//! The regression corpus: saved plans that a sweep replays before it generates new ones.
//!
//! A saved plan keeps its meaning when the generator changes, but its exact run may still change
//! with the code. Only the verdict counts, and a failure that no longer reproduces is examined.

use std::path::{Path, PathBuf};
use std::time::Duration;

use super::examination::Examiner;
use super::shown::{replay_by, run_anchoring, save_run};
use super::{Install, IntoSweep, Shown};
use crate::fault::Trigger;
use crate::plan::{PlanError, SavedPlan, directory};
use crate::run::{Finding, watchdog};
use crate::system::AnySystem;

/// A function that returns the system on which a saved plan runs.
pub type SystemOf<'a> = &'a dyn Fn(&SavedPlan) -> Result<AnySystem, PlanError>;

/// The saved plans of a directory, sorted by file name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Corpus {
    plans: Vec<(PathBuf, SavedPlan)>,
}

/// The result of replaying a saved plan.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The plan's file.
    pub file: PathBuf,
    /// The run, and the saved result.
    pub shown: Shown,
}

/// The comparison of a replay with its saved result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Standing {
    /// The run is identical.
    Same,
    /// The finding is the same, but the run differs because the code has changed.
    StaleDigest,
    /// The plan no longer fails. [`Shown::examination`] tells whether it is fixed or stale.
    HoldsNow,
    /// The finding is different.
    OtherVerdict,
    /// Two runs of the plan differ from each other.
    Diverges,
}

impl Corpus {
    /// Reads every `.toml` file in `directory`. A missing directory is an empty corpus.
    ///
    /// A directory named `seeds` may be the project's own, so its files that do not resemble a plan are
    /// passed over, and the plans in `holdover-seeds` beside it are added.
    ///
    /// # Errors
    ///
    /// Fails if any file is unreadable or not a saved plan: skipping it would silently drop a
    /// regression test.
    pub fn load(directory: &Path) -> Result<Self, PlanError> {
        let files = directory::plan_files(directory)?;
        let load = |file: PathBuf| SavedPlan::load(&file).map(|saved| (file, saved));
        Ok(Self { plans: files.into_iter().map(load).collect::<Result<_, _>>()? })
    }

    /// Keeps the plans saved under `system`'s name, and updates their workloads with
    /// `System::renew`, so that a fixed system is tested against its earlier failures.
    #[must_use]
    pub fn of(mut self, system: &AnySystem) -> Self {
        self.plans.retain(|(_, saved)| saved.system == system.name());
        for (_, saved) in &mut self.plans {
            system.renew(&mut saved.plan.work);
        }
        self
    }

    /// Like [`of`](Self::of), for the reference system under `design`.
    #[must_use]
    pub fn under<Marker>(self, design: &(impl IntoSweep<Marker> + Clone)) -> Self {
        self.of(&design.clone().into_sweep().system)
    }

    /// Returns the plans with their files.
    pub fn plans(&self) -> &[(PathBuf, SavedPlan)] {
        &self.plans
    }

    /// Splits the corpus into single plans, so that the caller can report progress.
    pub fn one_by_one(self) -> impl Iterator<Item = Self> {
        self.plans.into_iter().map(|plan| Self { plans: vec![plan] })
    }

    /// Replays every plan on its system.
    ///
    /// # Errors
    ///
    /// Fails if a plan is invalid for its system, for example because it names an unknown host.
    pub fn replay(self, system: SystemOf<'_>) -> Result<Vec<Replayed>, PlanError> {
        self.replay_with(system, |_, _| (), watchdog::HANG_AFTER)
    }

    /// Like [`replay`](Self::replay), with additional hosts and a custom watchdog timeout.
    ///
    /// # Errors
    ///
    /// Fails if a plan is invalid for its system.
    pub fn replay_with(
        self,
        system: SystemOf<'_>,
        hosts: Install,
        hang_after: Duration,
    ) -> Result<Vec<Replayed>, PlanError> {
        self.replay_in_jobs(system, hosts, hang_after, None)
    }

    pub(super) fn replay_in_jobs(
        self,
        system: SystemOf<'_>,
        hosts: Install,
        hang_after: Duration,
        jobs: Option<usize>,
    ) -> Result<Vec<Replayed>, PlanError> {
        let replay = |(file, saved): (PathBuf, SavedPlan)| {
            let shown = system(&saved).and_then(|system| {
                replay_by(&Examiner { system: &system, hosts, hang_after, jobs }, &saved)
            });
            match shown {
                Ok(shown) => Ok(Replayed { file, shown }),
                Err(error) => Err(error.in_file(&file)),
            }
        };
        self.plans.into_iter().map(replay).collect()
    }
}

impl Replayed {
    /// Compares the replay with the saved result. A handwritten plan is expected to hold, and not to be
    /// stale.
    pub fn standing(&self) -> Standing {
        match &self.shown {
            shown if shown.divergence.is_some() => Standing::Diverges,
            shown if shown.is_known() => Standing::Same,
            shown if shown.is_stale() => Standing::HoldsNow,
            shown if shown.saved.is_handwritten() && shown.run.finding.is_none() => Standing::Same,
            shown if !shown.has_same_verdict() && shown.run.finding.is_none() => Standing::HoldsNow,
            shown if !shown.has_same_verdict() => Standing::OtherVerdict,
            shown if !shown.has_same_digest() => Standing::StaleDigest,
            _ => Standing::Same,
        }
    }

    /// The standing in a report. A handwritten plan has no saved result to compare with.
    pub(crate) fn label(&self) -> &'static str {
        match (self.standing(), self.shown.saved.is_handwritten()) {
            (Standing::Same, _) if self.shown.is_known() => "known failure",
            (Standing::Same, true) => "handwritten, holds",
            (Standing::HoldsNow, true) => "handwritten, NOT CHECKED",
            (Standing::OtherVerdict, true) => "handwritten, FAILS",
            (standing, _) => standing.as_str(),
        }
    }

    /// Returns whether the run failed or was nondeterministic, regardless of the saved result.
    pub fn has_failed(&self) -> bool {
        self.shown.run.finding.is_some() || self.shown.divergence.is_some()
    }

    /// Returns whether it has reproduced its verdict, and the answers accept its [outcomes](Shown::review_outcomes).
    #[doc(hidden)]
    pub fn is_as_expected(&self) -> bool {
        self.standing().is_refound() && self.shown.review.passes()
    }

    /// Gives the plan to a system with another name, whatever its verdict. Returns whether the name has changed.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read or written.
    #[doc(hidden)]
    pub fn adopt(&self, system: &AnySystem) -> Result<bool, PlanError> {
        if self.shown.saved.system == system.name() {
            return Ok(false);
        }
        SavedPlan::rename_system(&self.file, &system.name())?;
        // The system's file may have a new name too.
        let saved = SavedPlan::load(&self.file)?;
        let mut plan = saved.plan.clone();
        system.renew(&mut plan.work);
        if !saved.is_handwritten() && plan != saved.plan {
            saved.with_plan(plan).save_again(&self.file)?;
        }
        Ok(true)
    }

    /// Rewrites the file if its verdict is unchanged but its digest, format or programs are outdated,
    /// or a fault can be anchored to a site. If only a nearby run fails, that run is saved. Returns
    /// whether the file was rewritten, which a handwritten one never is.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn update(&self, system: &AnySystem) -> Result<bool, PlanError> {
        let Shown { saved, run, .. } = &self.shown;
        if !self.standing().is_refound() || saved.is_handwritten() || self.shown.is_known() {
            return Ok(false);
        }
        let has_packet_numbers =
            saved.plan.faults.iter().any(|one| matches!(one.trigger, Trigger::BeforePacket { .. }));
        let can_run = has_packet_numbers && !matches!(run.finding, Some(Finding::Hang { .. }));
        // The digest differs if the replay had additional hosts.
        let plan = can_run
            .then(|| run_anchoring(system, &saved.plan, |_, _| (), watchdog::HANG_AFTER).ok())
            .flatten()
            .filter(|(again, _)| again.run.digest == run.digest)
            .map_or_else(|| saved.plan.clone(), |(_, anchored)| anchored);
        let is_outdated = saved.is_migrated()
            || !self.shown.has_same_digest()
            || !saved.changed_programs().is_empty()
            || plan != saved.plan;
        if !is_outdated {
            return Ok(false);
        }
        let mut updated = save_run(system, &plan, run);
        updated.provenance.test.clone_from(&saved.provenance.test);
        updated.save_again(&self.file)?;
        Ok(true)
    }
}

impl Standing {
    /// Returns whether the replay reproduced the saved verdict.
    pub fn is_refound(self) -> bool {
        matches!(self, Self::Same | Self::StaleDigest)
    }

    /// Returns the label used in reports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::StaleDigest => "stale digest",
            Self::HoldsNow => "holds now",
            Self::OtherVerdict => "OTHER VERDICT",
            Self::Diverges => "DIVERGES",
        }
    }
}
