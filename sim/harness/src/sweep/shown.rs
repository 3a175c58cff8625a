//! Verified runs for reports, and replays of saved plans.

use std::time::Duration;

use super::completion::{Completer, fill_workload};
use super::confirmation::Confirmation;
use super::divergence::origin::{Recorder, Recording};
use super::examination::{self, Examination, Examiner, PlanStatus};
use super::injection::Injections;
use super::review::{Review, SeenOutcomes};
use super::{Difference, Divergence, Failure, Install, Outcome, Sweep, divergence};
use crate::fault::Trigger;
use crate::plan::{NOTHING, Plan, PlanError, SavedPlan};
use crate::random::Seed;
use crate::review::{AnswerFile, OpenOutcome, PendingFile, ReviewError};
use crate::rule::KnownFailure;
use crate::run::{Activity, Finding, Run, watchdog};
use crate::search::isolation_trial::{
    check_isolated_hosts, compare_work_of, note_statics, run_both_ways,
};
use crate::search::other_tests::{self, FirstRuns};
use crate::system::AnySystem;
use crate::wire::Capture;
use crate::world::World;

/// A run with everything that a report needs.
#[derive(Clone, Debug)]
#[doc(alias = "RunDetails")]
pub struct Shown {
    /// The plan, ready to be saved.
    pub saved: SavedPlan,
    /// The run.
    pub run: Run,
    /// The difference from a second run of the same plan, if any.
    pub divergence: Option<Divergence>,
    /// What a replay has found out about a saved failure that holds, or about a plan that has tested nothing.
    examination: Option<Examination>,
    pub(super) outcomes: SeenOutcomes,
    /// Empty until the answers have been applied.
    pub(crate) review: Review,
}

impl Shown {
    pub(super) fn new(saved: SavedPlan, run: Run, divergence: Option<Divergence>) -> Self {
        Self {
            saved,
            run,
            divergence,
            examination: None,
            outcomes: SeenOutcomes::default(),
            review: Review::default(),
        }
    }

    /// Applies the user's answers to the outcomes of a replay, and returns whether they accept all.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or cannot be written although the environment accepts the outcomes.
    #[doc(hidden)]
    pub fn review_outcomes(&mut self, file: &AnswerFile) -> Result<bool, ReviewError> {
        self.review = Review::of_run(&self.outcomes, file)?;
        Ok(self.review.passes())
    }

    /// Adds its open outcomes to those that wait for `holdover review`. `command` replays it.
    ///
    /// # Errors
    ///
    /// Fails if their file cannot be read or written.
    #[doc(hidden)]
    pub fn leave_for_review(&self, file: &AnswerFile, command: &str) -> Result<(), ReviewError> {
        if self.review.open.is_empty() {
            return Ok(());
        }
        let with_command =
            |open: &OpenOutcome| OpenOutcome { replay: Some(command.into()), ..open.clone() };
        let open = self.review.open.iter().map(with_command).collect();
        PendingFile::new(file, &self.saved.system, None, open).save_with_earlier()
    }

    /// Runs one seed of a sweep twice.
    pub fn of_seed(sweep: &Sweep, seed: Seed) -> Self {
        let (plan, run) = (sweep.plan(seed), |plan: &Plan| Self::of_plan(sweep, plan));
        run_both_ways(&sweep.system, &plan, sweep.hang_after, run, |shown| Some(&shown.run)).1
    }

    /// Runs a plan twice, first without boot images, with the sweep's system and additional hosts. In the
    /// saved plan, a fault before a decoded request or response is anchored to that site instead of its packet number.
    ///
    /// # Panics
    ///
    /// Panics if the plan is invalid for the system.
    pub fn of_plan(sweep: &Sweep, plan: &Plan) -> Self {
        let Sweep { system, hosts, hang_after, .. } = sweep;
        let first = run_anchoring(&system.uncached(), plan, *hosts, *hang_after);
        let shown = first.and_then(|(first, anchored)| {
            // The second run also confirms the anchors.
            let (run, divergence) = repeat(first, system, &anchored, *hosts, *hang_after)?;
            Ok(Self::new(save_run(system, &anchored, &run), run, divergence))
        });
        shown.expect("a plan for these hosts names no others")
    }

    pub(super) fn of_failure(sweep: &Sweep, failure: &Failure) -> Self {
        if let Finding::Hang { host, after_s } = &failure.finding {
            let run = Run::hung(host.clone(), Duration::from_secs(*after_s));
            let saved = save(&sweep.system, &failure.plan, run.finding.as_ref(), run.digest);
            return Self::new(saved, run, None);
        }
        let is_same = |shown: &Self| {
            shown.run.digest == failure.digest
                && shown.run.finding.as_ref() == Some(&failure.finding)
        };
        let has_differed = match Self::of_confirmed(sweep, &failure.plan) {
            Some(shown) if is_same(&shown) => return shown,
            other => other.is_some(),
        };
        let mut shown = Self::of_plan(sweep, &failure.plan);
        if has_differed || !is_same(&shown) {
            shown.divergence.get_or_insert(Divergence { seed: failure.plan.seed, first: None });
            // Save the original finding, even though it did not reproduce.
            let finding = Some(&failure.finding);
            shown.saved = save(&sweep.system, &failure.plan, finding, failure.digest);
        }
        shown
    }

    /// The run of a plan that the sweep has already made with and without boot images.
    fn of_confirmed(Sweep { system, .. }: &Sweep, plan: &Plan) -> Option<Self> {
        let Confirmation { anchored, run, .. } = Confirmation::of_plan(system, plan)?;
        Some(Self::new(save_run(system, &anchored, &run), run, None))
    }

    /// Returns whether the run is identical to the saved one.
    pub fn has_same_digest(&self) -> bool {
        hex::encode(self.run.digest) == self.saved.expected.digest
    }

    /// Returns whether the run's finding is the saved one.
    pub fn has_same_verdict(&self) -> bool {
        let expected = &self.saved.expected.finding;
        self.run
            .finding
            .as_ref()
            .map_or(expected == NOTHING, |finding| finding.is_saved_as(expected))
    }

    /// Returns whether a replayed failure still fails, is fixed or is stale.
    ///
    /// A plan that was saved without a failure, or was edited or written by hand, is not
    /// [examined](replay). If it holds, the result is `None` unless it is stale.
    pub fn examination(&self) -> Option<Examination> {
        if self.examination.is_some() || self.saved.expected.finding == NOTHING {
            return self.examination.clone();
        }
        let reason = format!("the saved run breaks `{}`", self.run.finding.as_ref()?.class());
        Some(Examination { status: PlanStatus::StillFails, nearby_runs: 0, reason })
    }

    /// Returns whether the plan no longer tests the rule that it broke.
    pub fn is_stale(&self) -> bool {
        self.examination().is_some_and(|examination| examination.status == PlanStatus::Stale)
    }

    /// Returns whether the saved failure still occurs, and is now accepted.
    pub(crate) fn is_known(&self) -> bool {
        self.examination().is_some_and(|examination| examination.status == PlanStatus::Known)
    }

    /// Returns the name of the broken rule, another finding such as `panic`, or `none`.
    pub fn found(&self) -> &str {
        self.run.finding.as_ref().map_or(NOTHING, Finding::class)
    }
}

impl Outcome {
    /// Replays a failure to verify it and record its timeline.
    ///
    /// If the replay differs, the result locates the first difference. A run that hung is not
    /// replayed.
    pub fn show(&self, failure: &Failure) -> Shown {
        Shown::of_failure(&self.sweep, failure)
    }
}

/// Combines a plan with the result of its run. [`SavedPlan::save`] writes it to a file.
pub fn save(
    system: &AnySystem,
    plan: &Plan,
    finding: Option<&Finding>,
    digest: [u8; 32],
) -> SavedPlan {
    let explanation = finding.map_or_default(Finding::parts);
    let (name, told) = (system.name(), system.tell(plan));
    let found = finding.map_or(NOTHING, Finding::class);
    let mut saved = SavedPlan::new(&name, &told, plan.clone(), found, explanation, digest);
    if let Some(Finding::Broken(broken)) = finding {
        saved.expected.reported_by.clone_from(&broken.host);
    }
    if let Some(world) = rebuild(system, plan, finding) {
        saved.provenance.record_programs(&world);
    }
    saved
}

/// Like [`save`], and notes the faults that were not injected. Their sites are irrelevant to a replay.
pub(super) fn save_run(system: &AnySystem, plan: &Plan, run: &Run) -> SavedPlan {
    let mut saved = save(system, plan, run.finding.as_ref(), run.digest);
    let unused = (0..plan.faults.len()).filter(|index| !is_injected(run, *index));
    saved.expected.not_injected = unused.map(|index| index + 1).collect();
    saved
}

/// Builds the world of a finished run, unless building it may be what hung.
fn rebuild(system: &AnySystem, plan: &Plan, finding: Option<&Finding>) -> Option<World> {
    if matches!(finding, Some(Finding::Hang { .. })) { None } else { system.rehearse(plan).ok() }
}

/// Replays a saved plan twice, to check that it is deterministic.
///
/// If a saved failure holds, a bounded number of nearby runs is tried: at neighbouring sites, on other
/// replicas, and with other durations and seeds. If one of them fails, it is returned in place of the
/// saved run. See [`Shown::examination`].
///
/// # Errors
///
/// Fails if the plan is invalid for the system, for example because it names an unknown host.
pub fn replay(system: &AnySystem, saved: SavedPlan) -> Result<Shown, PlanError> {
    replay_with(system, saved, |_, _| (), watchdog::HANG_AFTER)
}

/// Like [`replay`], with additional hosts and a custom watchdog timeout.
///
/// # Errors
///
/// Fails if the plan is invalid for the system.
#[expect(
    clippy::needless_pass_by_value,
    reason = "the result holds the plan, as that of `replay` does"
)]
pub fn replay_with(
    system: &AnySystem,
    saved: SavedPlan,
    hosts: Install,
    hang_after: Duration,
) -> Result<Shown, PlanError> {
    replay_by(&Examiner { system, hosts, hang_after, jobs: None }, &saved)
}

/// Also replays with isolated hosts if a run shows state in statics, as a sweep would.
pub(super) fn replay_by(examiner: &Examiner<'_>, saved: &SavedPlan) -> Result<Shown, PlanError> {
    let Examiner { system, hang_after, .. } = *examiner;
    let replay = |plan: &Plan| {
        let is_saved = *plan == saved.plan;
        let copy = if is_saved { saved.clone() } else { saved.clone().with_plan(plan.clone()) };
        let shown = replay_as_planned(examiner, copy)?;
        if plan.isolated.is_empty() {
            if shown.divergence.is_some() {
                note_statics(system, hang_after);
            }
            compare_work_of(system, plan, hang_after);
        }
        Ok(shown)
    };
    check_isolated_hosts(system, &saved.plan)?;
    run_both_ways(system, &saved.plan, hang_after, replay, |shown| Some(&shown.as_ref().ok()?.run))
        .1
}

fn replay_as_planned(examiner: &Examiner<'_>, mut saved: SavedPlan) -> Result<Shown, PlanError> {
    let Examiner { system, hosts, hang_after, .. } = *examiner;
    let run_twice = |plan: &Plan, injections: Injections| {
        let _first_runs = FirstRuns::begin();
        let watch = move |world: &mut World| injections.attach(world);
        let (first, activity) = run_traced(&system.uncached(), plan, hosts, hang_after, watch)?;
        let (run, divergence) = repeat(first, system, plan, hosts, hang_after)?;
        if divergence.is_some() {
            other_tests::note_statics();
        }
        Ok::<_, PlanError>((run, divergence, activity))
    };
    saved.plan = complete(Completer { system, hosts, hang_after }, &saved)?;
    let injections = Injections::default();
    let (mut run, mut divergence, mut activity) = run_twice(&saved.plan, injections.clone())?;
    if saved.provenance.has_programs()
        && let Some(world) = rebuild(system, &saved.plan, run.finding.as_ref())
    {
        saved.provenance.compare_programs(&world);
    }
    let mut examination = None;
    if let Some(reason) = run.finding.is_none().then(|| known_reason(examiner, &saved)).flatten() {
        examination = Some(Examination { status: PlanStatus::Known, nearby_runs: 0, reason });
    } else if divergence.is_none() && examination::is_needed(&saved, &run) {
        let (result, failing) = examiner.examine(&saved, &run, &activity);
        examination = Some(result);
        if let Some(plan) = failing {
            (run, divergence, activity) = run_twice(&plan, Injections::default())?;
            // The nearby run has just failed, so a pass shows that the system is nondeterministic.
            let unexplained =
                run.finding.is_none().then_some(Divergence { seed: plan.seed, first: None });
            (saved, divergence) = (saved.with_plan(plan), divergence.or(unexplained));
        }
    } else if run.finding.is_none() {
        let mut gaps = gaps(system, &saved, &run, &injections)?;
        if gaps.is_empty() {
            // No one rule is this plan's, so it is expected to hold by all.
            let mut rules = activity.unjudged_rules.keys();
            let reason =
                activity.unstaged.or_else(|| rules.find_map(|rule| activity.ignorance_of(rule)));
            gaps.extend(reason.map(examination::unjudged));
        }
        let reason = gaps.join(", and ");
        if !reason.is_empty() {
            examination = Some(Examination { status: PlanStatus::Stale, nearby_runs: 0, reason });
        }
    }
    let outcomes = SeenOutcomes::of_run(&activity);
    Ok(Shown { examination, outcomes, ..Shown::new(saved, run, divergence) })
}

/// The reason why a saved failure is accepted, if it still occurs but is now known.
fn known_reason(examiner: &Examiner<'_>, saved: &SavedPlan) -> Option<String> {
    let Examiner { system, hosts, hang_after, .. } = *examiner;
    let (all, plan) = (system.known_failures(), saved.plan.clone());
    let is_saved = |known: &&KnownFailure| known.rule == saved.expected.finding;
    all.iter().find(is_saved)?;
    let install = move |world: &mut World| hosts(world, &plan);
    let (_, activity) =
        watchdog::run_with_activity(system, &saved.plan, hang_after, install).ok()?;
    let known = activity.known_runs.keys().map(|index| &all[*index]).find(is_saved)?;
    Some(format!("the run still breaks {known}, which is accepted: {}", known.reason))
}

/// Returns the plan that a replay runs. Only a handwritten one differs from `saved.plan`.
///
/// # Errors
///
/// Fails if a fault is outside the fault model, or does not name exactly one site.
pub fn completed(system: &AnySystem, saved: &SavedPlan) -> Result<Plan, PlanError> {
    complete(Completer { system, hosts: |_, _| (), hang_after: watchdog::HANG_AFTER }, saved)
}

fn complete(completer: Completer<'_>, saved: &SavedPlan) -> Result<Plan, PlanError> {
    let mut plan = saved.plan.clone();
    if !saved.is_handwritten() {
        return Ok(plan);
    }
    fill_workload(completer.system, &mut plan);
    Ok(completer.complete(&plan)?.0)
}

/// The reasons why the passing run of a plan that is not examined has tested nothing.
fn gaps(
    system: &AnySystem,
    saved: &SavedPlan,
    run: &Run,
    injections: &Injections,
) -> Result<Vec<String>, PlanError> {
    let mut missed = injections.missed(&saved.plan, run);
    if !saved.is_handwritten() {
        // Generated faults often have no effect. Only a request or an event that has gone shows that the plan is stale.
        missed.retain(|index, _| {
            let is_named = !matches!(
                saved.plan.faults[*index].trigger,
                Trigger::At { .. } | Trigger::After { .. } | Trigger::BeforePacket { .. }
            );
            is_named
                && !is_injected(run, *index)
                && !saved.expected.not_injected.contains(&(index + 1))
        });
        return Ok(missed.into_values().collect());
    }
    let required = system.rules(&saved.plan.work)?.required().concat();
    let is_silent = !required.is_empty() && required.iter().all(|rule| is_unheard(run, rule));
    Ok(missed.into_values().chain(is_silent.then(|| "no rule received an event".into())).collect())
}

fn is_injected(run: &Run, index: usize) -> bool {
    run.faults_fired.iter().any(|fired| fired.plan_index == Some(index))
}

/// Whether a rule subscribes to events, and received none.
pub(crate) fn is_unheard(run: &Run, rule: &str) -> bool {
    let own = run.heard.iter().filter(|(event, _)| event.decides(rule));
    own.map(|(_, was_received)| *was_received).max() == Some(false)
}

/// Runs a plan, and also returns it with its faults anchored to sites.
pub(super) fn run_anchoring(
    system: &AnySystem,
    plan: &Plan,
    hosts: Install,
    hang_after: Duration,
) -> Result<(Recording, Plan), PlanError> {
    let capture = Capture::default();
    let tap = capture.clone();
    let (recording, _) =
        run_traced(system, plan, hosts, hang_after, move |world| tap.attach(world))?;
    let anchored = anchored(plan, &recording.run, &capture);
    Ok((recording, anchored))
}

/// Anchors the faults that a run has injected to the sites of its packets.
pub(super) fn anchored(plan: &Plan, run: &Run, capture: &Capture) -> Plan {
    let (anchors, mut anchored) = (capture.anchors(), plan.clone());
    for index in run.faults_fired.iter().filter_map(|fired| fired.plan_index) {
        if let Some(planned) = anchored.faults.get_mut(index) {
            planned.trigger = anchors.anchor(&planned.trigger);
        }
    }
    anchored
}

fn run_traced(
    system: &AnySystem,
    plan: &Plan,
    hosts: Install,
    hang_after: Duration,
    watch: impl FnOnce(&mut World) + Send + 'static,
) -> Result<(Recording, Activity), PlanError> {
    let (of_hosts, recorder) = (plan.clone(), Recorder::default());
    let attached = recorder.clone();
    let (run, activity) = watchdog::run_with_activity(system, plan, hang_after, move |world| {
        attached.attach(world);
        watch(world);
        hosts(world, &of_hosts);
    })?;
    Ok((recorder.finish(run), activity))
}

/// Runs a plan again, and compares that run with the `first`.
pub(super) fn repeat(
    first: Recording,
    system: &AnySystem,
    plan: &Plan,
    hosts: Install,
    hang_after: Duration,
) -> Result<(Run, Option<Divergence>), PlanError> {
    if matches!(first.run.finding, Some(Finding::Hang { .. })) {
        return Ok((first.run, None));
    }
    let (second, _) = run_traced(system, plan, hosts, hang_after, |_| ())?;
    let divergence = (!divergence::are_same(&first.run, &second.run))
        .then(|| Divergence { seed: plan.seed, first: Difference::of_runs(&first, &second) });
    Ok((Run { trace: Vec::new(), ..first.run }, divergence))
}
