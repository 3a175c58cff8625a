//! The examination of a saved failure that no longer reproduces.
//!
//! An unrelated edit can move the moment at which a fault does harm. One passing run therefore does not
//! show that the bug is fixed.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use holdover_events::parallel;
use holdover_events::text::one_line;
use holdover_history::check::NotJudged;
use serde::{Deserialize, Serialize};

use super::Install;
use crate::check::wording::remarks::clause;
use crate::fault::Trigger;
use crate::plan::{Expected, NOTHING, Plan, SavedPlan};
use crate::policy::Policy;
use crate::rule::Absence;
use crate::rule::witness::Witnesses;
use crate::run::{self, Activity, Finding, Run, watchdog};
use crate::search::nearby::{Nearby, Neighbourhood};
use crate::system::AnySystem;
use crate::wire::Site;
use crate::world::own_panic::HOLDOVER_BUG;

/// The most nearby runs with isolated hosts.
const ISOLATED_RUNS_MAX: usize = 64;

/// The state of a saved failure with the current code.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum PlanStatus {
    /// The plan fails, or a nearby one does.
    StillFails,
    /// The faults were injected at their sites, and the plan and all nearby ones hold.
    Fixed,
    /// The plan no longer tests anything, because a fault's site or the broken rule has gone, or its run cannot be judged.
    Stale,
    /// The plan fails only in a way that the system lists as a [known failure](crate::rule::KnownFailure).
    Known,
}

impl fmt::Display for PlanStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::StillFails => "still fails",
            Self::Fixed => "fixed",
            Self::Stale => "stale",
            Self::Known => "known",
        })
    }
}

/// The result of replaying a saved failure. See [`Shown::examination`](super::Shown::examination).
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Examination {
    /// The state of the failure.
    pub status: PlanStatus,
    /// The number of nearby runs that were tried.
    pub nearby_runs: u64,
    /// The reason for the status, as a clause.
    pub reason: String,
}

impl fmt::Display for Examination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&one_line(&format!("{}: {}", self.status, self.reason)))
    }
}

/// Whether a plan's passing run needs an examination.
pub(super) fn is_needed(saved: &SavedPlan, run: &Run) -> bool {
    // A plan without a checksum was edited, so its pass may be the answer that its author wanted.
    let has_code_changed =
        saved.expected.plan_sha256.is_some() || !saved.changed_programs().is_empty();
    run.finding.is_none() && saved.expected.finding != NOTHING && has_code_changed
}

/// The reason why a plan is stale if its run passes for want of a verdict.
pub(super) fn unjudged(reason: NotJudged) -> String {
    format!("its run was not judged, because {}", clause(reason))
}

/// Examines plans of one system.
pub(super) struct Examiner<'a> {
    pub(super) system: &'a AnySystem,
    pub(super) hosts: Install,
    pub(super) hang_after: Duration,
    /// The number of parallel runs. By default, only systems without in-process hosts use all cores.
    pub(super) jobs: Option<usize>,
}

impl Examiner<'_> {
    /// Tries the plans near `saved`, whose `run` holds. Also returns the one that fails, if any.
    pub(super) fn examine(
        &self,
        saved: &SavedPlan,
        run: &Run,
        activity: &Activity,
    ) -> (Examination, Option<Plan>) {
        let Self { system, hosts, hang_after, .. } = *self;
        let (count, jobs) = self.budget(&saved.plan);
        let plans =
            Neighbourhood { system, plan: &saved.plan, run, hosts, hang_after }.plans(count);
        let mut reach = Reach::of(saved);
        reach.add(run, None);
        // If a fix has edited the statement that a fault names, the runs at its new form take the saved run's place.
        let has_moved = !reach.missed.is_empty();
        let finding = &saved.expected.finding;
        let mut ignorance = activity.ignorance_of(finding);
        let (mut nearby_runs, mut other_failure) = (0, None);
        let mut horizon = run::Reach::default();
        for batch in plans.chunks(jobs) {
            let runs = parallel::map(jobs, batch, |nearby| {
                let copy = nearby.plan.clone();
                watchdog::run_with_activity(system, &nearby.plan, hang_after, move |world| {
                    hosts(world, &copy);
                })
            });
            // A move may be outside the fault model.
            let valid = batch.iter().zip(runs).filter_map(|(one, run)| Some((one, run.ok()?)));
            for (nearby, (run, activity)) in valid {
                let is_at_sites = nearby.displaced.is_none()
                    && run.faults_fired.len() >= nearby.plan.faults.len();
                if has_moved && is_at_sites && activity.ignorance_of(finding).is_none() {
                    ignorance = None;
                }
                horizon.add(activity.reach);
                reach.witnesses.add(activity.witnesses);
                nearby_runs += 1;
                reach.add(&run, nearby.displaced);
                let Some(finding) = run.finding else { continue };
                // Each hung run keeps a core busy, so the first one ends the examination.
                if finding.is_saved_as(&saved.expected.finding)
                    || matches!(finding, Finding::Hang { .. })
                {
                    return still_fails(nearby, nearby_runs);
                }
                // The system may not be meant to survive a longer fault.
                if !nearby.is_longer {
                    other_failure.get_or_insert(nearby);
                }
            }
        }
        if let Some(nearby) = other_failure {
            return still_fails(nearby, nearby_runs);
        }
        let gap = reach.rule_gap(system, run).or_else(|| reach.site_gap());
        let (status, reason) = if let Some(gap) = gap.or_else(|| ignorance.map(unjudged)) {
            (PlanStatus::Stale, format!("{gap}, so the plan no longer tests `{finding}`"))
        } else {
            let mut clauses = horizon.warnings();
            clauses.insert(0, format!("{}, and {nearby_runs} nearby runs hold", reach.summary()));
            clauses.extend(saved.provenance.other_architecture().map(|other| {
                format!("threads interleave differently on {other}, so also replay the plan there")
            }));
            (PlanStatus::Fixed, clauses.join("; "))
        };
        (Examination { status, nearby_runs, reason }, None)
    }

    /// The number of nearby runs, and of jobs.
    fn budget(&self, plan: &Plan) -> (usize, usize) {
        let Ok(world) = self.system.rehearse(plan) else {
            return (Policy::RUST_HOSTS.nearby_runs_max, 1);
        };
        let runs = Policy::of(&world).nearby_runs_max;
        let runs = if world.guests().is_empty() { runs } else { runs.min(ISOLATED_RUNS_MAX) };
        // In-process hosts may share statics, and their sweeps then use one job.
        let default_jobs = if world.has_in_process_hosts() { 1 } else { parallel::cores() };
        (runs, self.jobs.unwrap_or(default_jobs).max(1))
    }
}

fn still_fails(nearby: &Nearby, nearby_runs: u64) -> (Examination, Option<Plan>) {
    let reason = format!(
        "the saved run holds, but a nearby run with {} fails",
        nearby.changes.join(" and ")
    );
    (Examination { status: PlanStatus::StillFails, nearby_runs, reason }, Some(nearby.plan.clone()))
}

/// The parts of a saved failure that the current code still reaches.
struct Reach<'a> {
    saved: &'a SavedPlan,
    /// The indices of the saved run's faults that no run has injected at their sites.
    missed: BTreeSet<usize>,
    /// Whether the broken rule received an event, if it subscribes to any.
    has_event: Option<bool>,
    witnesses: Witnesses,
}

impl<'a> Reach<'a> {
    fn of(saved: &'a SavedPlan) -> Self {
        let unused = &saved.expected.not_injected;
        let missed = (0..saved.plan.faults.len()).filter(|index| !unused.contains(&(index + 1)));
        Self { saved, missed: missed.collect(), has_event: None, witnesses: Witnesses::default() }
    }

    fn add(&mut self, run: &Run, displaced: Option<usize>) {
        for index in run.faults_fired.iter().filter_map(|fired| fired.plan_index) {
            if Some(index) != displaced {
                self.missed.remove(&index);
            }
        }
        for (subscription, was_received) in &run.heard {
            if subscription.decides(&self.saved.expected.finding) {
                self.has_event = self.has_event.max(Some(*was_received));
            }
        }
    }

    /// Describes why the broken rule can no longer fail, if so.
    fn rule_gap(&self, system: &AnySystem, run: &Run) -> Option<String> {
        let Expected { finding, reported_by, .. } = &self.saved.expected;
        if let Some(gap) = self.witnesses.gap(finding).filter(|gap| gap.is_defect()) {
            return Some(format!("the rule lacks a receipt ({})", gap.reason(system.interface())));
        }
        // An assertion on a host is not declared anywhere.
        let is_assertion = run.hosts.iter().any(|host| reported_by.as_ref() == Some(&host.name));
        let work = &self.saved.plan.work;
        let mut demands = run.demands(system, work).into_iter().chain(Finding::always_demanded());
        let exists = is_assertion
            || finding == HOLDOVER_BUG
            || demands.any(|demand| demand.name == *finding);
        match system.rules(work).ok()?.absence(finding) {
            None => (!exists).then(|| "the system has no rule of that name".into()),
            Some(Absence::IsAllowed) => None,
            Some(_) => (self.has_event == Some(false)).then(|| "the rule receives no event".into()),
        }
    }

    /// Describes the first site that was not reached.
    fn site_gap(&self) -> Option<String> {
        let index = self.missed.first()?;
        let trigger = &self.saved.plan.faults[*index].trigger;
        let site =
            Site::of(trigger).map_or_else(|| trigger.to_string(), |(site, _)| site.to_string());
        Some(format!("the site of a fault no longer occurs ({site})"))
    }

    fn summary(&self) -> &'static str {
        let faults = &self.saved.plan.faults;
        let is_numbered =
            faults.iter().any(|one| matches!(one.trigger, Trigger::BeforePacket { .. }));
        match faults.len() {
            0 => "the saved run holds",
            _ if is_numbered => "the saved faults were injected",
            1 => "the fault was injected at its site",
            _ => "the faults were injected at their sites",
        }
    }
}
