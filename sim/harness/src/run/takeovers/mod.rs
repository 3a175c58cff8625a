//! The runs of a [staged takeover](holdover_history::takeover).
//!
//! A plan names only a step of a job, and how far the successor has got when the worker resumes. A
//! [`rehearsal`] stalls the worker there for good, and so measures when the successor comes. The plan's own run
//! repeats that up to its moment. A saved plan therefore survives a fix, and a change of the lease.

mod choice;
mod course;
mod experiment;
mod rehearsal;

use std::sync::Arc;

use holdover_history::History;
use holdover_history::check::{self, DefaultRule, NotJudged, Place, Settings as _};
use holdover_history::snapshot::{Collection, CollectionKind};
use holdover_history::takeover::{self, Jobs, Scenes, Succession, Turn, Verdict};

use super::Finding;
use super::execution::Execution;
use super::reference_plan::ReferencePlan;
use super::references::{Made, References};
use super::staged::{has_loss, is_takeover, restart_us};
use crate::check::settings::Settings;
use crate::database::Database;
use crate::fault::{ProxyFaultKind, Successor};
use crate::plan::Plan;
use crate::policy::Policy;
use crate::rule::Rules;
use crate::system::AnySystem;
use crate::system::references::Rehearsal;
use crate::wire::{is_named, site_role};
use crate::world::World;
pub(crate) use choice::{Candidate, candidates};
use course::{Course, Resumption};
use rehearsal::Timers;

/// A takeover that a plan names.
pub(super) struct Takeover {
    /// The role of the worker.
    worker: Arc<str>,
    staging: Result<Staging, NotJudged>,
}

struct Staging {
    /// The plan's fault-free run.
    scene: Made,
    rehearsal: Arc<Rehearsal>,
    successor: Successor,
}

/// Whether holdover could see a late write, and the user has not written a rule of the same name. The built-in invariant
/// does not replace takeovers, because it misses the writes that are not logged.
fn are_judged(system: &AnySystem, plan: &Plan, rules: &Rules) -> bool {
    let has_data = system.stores(&plan.work).iter().any(Database::is_read)
        || system.stand_ins().iter().any(|stand_in| stand_in.has_rule(DefaultRule::EffectOnce))
        || !system.destinations().is_empty();
    let name = DefaultRule::NoStaleEffect.name();
    let rule_count = rules.demands().iter().filter(|rule| rule.name == name).count();
    let invariant_count = rules.claims().iter().filter(|(rule, _)| *rule == name).count();
    has_data && rule_count <= invariant_count
}

fn scene(references: &References<'_>) -> Option<Made> {
    references.make(ReferencePlan::without_faults(references.plan, references.wait, None))
}

fn is_destination(destinations: &[String], host: &str) -> bool {
    destinations.iter().any(|name| is_named(host, name))
}

impl Takeover {
    /// `None` unless the plan has such a fault. This makes the rehearsal.
    pub(super) fn of(system: &AnySystem, plan: &Plan, world: &World) -> Option<Self> {
        let fault = plan.faults.iter().find_map(|planned| {
            let fault = planned.fault.as_proxy()?;
            matches!(fault.kind, ProxyFaultKind::Takeover(_)).then_some(fault)
        })?;
        let ProxyFaultKind::Takeover(successor) = fault.kind else { return None };
        let system = &system.recording_calls();
        let references = References::new(system, plan, Policy::of(world), world.pulse());
        let staging = Staging::of(&references, successor);
        Some(Self { worker: site_role(&fault.from).into(), staging })
    }

    /// The reason why the run is an ordinary one, if so.
    pub(super) fn obstacle(&self) -> Option<check::Remark> {
        let reason = *self.staging.as_ref().err()?;
        Some(check::Remark::UnjudgedTakeover { worker: Arc::clone(&self.worker), reason })
    }

    /// The fault-free run, to whose operations a verdict refers.
    pub(super) fn scene(&self) -> Option<&Made> {
        Some(&self.staging.as_ref().ok()?.scene)
    }

    /// The label of the request before which the worker stalls.
    pub(super) fn stalled_request(&self) -> Option<&str> {
        let Staging { scene, rehearsal, .. } = self.staging.as_ref().ok()?;
        Some(scene.history.operations[rehearsal.succession.stall.step].label())
    }

    /// Whether holdover sends a rival request in the clients' place. No reference has the requests of such a run.
    pub(super) fn sends_rival(&self) -> bool {
        self.staging.as_ref().is_ok_and(|staging| staging.rehearsal.request.is_some())
    }

    /// Lets the worker stall, be replaced and resume. The result is the check of that, unless the run has no verdict.
    pub(super) fn perform(
        &self,
        execution: &mut Execution<'_>,
    ) -> Result<Option<check::Takeover>, Finding> {
        let Ok(staging) = &self.staging else { return Ok(None) };
        let scenes = match staging.course().perform(execution, Resumption::Resumes) {
            Err(Finding::OutOfSteps { .. }) => Err(NotJudged::OutOfTime),
            other => other?,
        };
        if execution.system.skips_verdict() {
            return Ok(None);
        }
        let verdict = scenes.and_then(|scenes| staging.judge(execution, &scenes));
        // A worker may rightly do nothing about an error.
        if matches!(verdict, Err(NotJudged::NoLateCall)) && has_loss(execution.plan) {
            return Ok(None);
        }
        Ok(Some(check::Takeover { worker: Arc::clone(&self.worker), verdict }))
    }
}

/// The takeover in the rehearsal of a plan that has one.
pub(crate) fn succession(
    system: &AnySystem,
    plan: &Plan,
    policy: Policy,
) -> Result<Succession, NotJudged> {
    let system = &system.recording_calls();
    let references = References::new(system, plan, policy, Arc::default());
    Ok(Staging::of(&references, Successor::Working)?.rehearsal.succession.clone())
}

impl Staging {
    fn of(references: &References<'_>, successor: Successor) -> Result<Self, NotJudged> {
        let References { system, plan, .. } = references;
        if !is_takeover(plan) {
            return Err(NotJudged::OtherFault);
        }
        if !are_judged(system, plan, &system.rules(&plan.work).unwrap_or_default()) {
            return Err(NotJudged::NoComparedData);
        }
        let scene = scene(references).ok_or(NotJudged::NoFaultFreeRun)?;
        let jobs = Jobs::of(&scene.history);
        let step = scene.call_at(&plan.faults[0].trigger);
        let stall = step.and_then(|step| jobs.stall_at(step)).ok_or(NotJudged::NoJobStep)?;
        // The run must repeat the fault-free one up to the stall.
        let stalled_us = scene.history.operations[stall.step].at_ns / 1_000;
        if plan.faults.iter().filter_map(restart_us).any(|at_us| at_us <= stalled_us) {
            return Err(NotJudged::OtherFault);
        }
        let successor =
            if jobs.is_repeated_by_successor(stall) { successor } else { Successor::Finished };
        let rehearse = |timers| rehearsal::of(references, &scene, &jobs, stall, timers);
        let mut rehearsal = rehearse(Timers::Run)?;
        // The other moment still tests the timeout.
        if rehearsal.gives_up && successor == Successor::Finished {
            rehearsal = rehearse(Timers::Stop).unwrap_or(rehearsal);
        }
        Ok(Self { scene: scene.clone(), rehearsal, successor })
    }

    fn course(&self) -> Course<'_> {
        Course { rehearsal: &self.rehearsal, successor: self.successor }
    }

    fn judge(&self, execution: &Execution<'_>, scenes: &Scenes) -> Result<Verdict, NotJudged> {
        let system = &execution.system.recording_calls();
        let experiment = Experiment {
            staging: self,
            references: References { system, ..execution.references() },
            settings: &execution.settings,
            destinations: system.destinations(),
        };
        let jobs = Jobs::of(&self.scene.history);
        takeover::judge(&jobs, &self.rehearsal.succession, scenes, &experiment)
    }
}

struct Experiment<'a> {
    staging: &'a Staging,
    references: References<'a>,
    settings: &'a Settings,
    destinations: Vec<String>,
}

impl takeover::Experiment for Experiment<'_> {
    fn until(&self, end_ns: u64) -> Option<Arc<History>> {
        let course = self.staging.course();
        self.references.experiment(|execution| course.perform_until(execution, end_ns))?.ok()?.ok()
    }

    fn twin(&self) -> Option<Arc<History>> {
        let course = self.staging.course();
        let scenes =
            self.references.experiment(|execution| course.perform(execution, Resumption::Never));
        Some(scenes?.ok()?.ok()?.end)
    }

    fn rehearsal(&self) -> Arc<History> {
        Arc::clone(&self.staging.rehearsal.end)
    }

    fn in_turn(&self, turn: Turn) -> Option<Arc<History>> {
        let course = self.staging.course();
        self.references.experiment(|execution| course.perform_in_turn(execution, turn))?.ok()?.ok()
    }

    fn references(&self) -> Vec<Arc<History>> {
        self.references.baseline().runs.clone()
    }

    fn is_destination(&self, host: &str) -> bool {
        is_destination(&self.destinations, host)
    }

    fn reads(&self, role: &str) -> bool {
        self.settings.reads_server(role)
            || self.settings.has_rule(DefaultRule::EffectOnce, Place::StandIn(role))
    }

    fn compares(&self, collection: &Collection) -> bool {
        let role = &*collection.role;
        let (default, place) = match collection.kind {
            CollectionKind::Table => (DefaultRule::SameData, Place::Table(role, &collection.name)),
            CollectionKind::Records(_) => (DefaultRule::SameData, Place::Records(role)),
            CollectionKind::Objects => (DefaultRule::NoStaleOverwrite, Place::StandIn(role)),
            // These are left to `effect-once`.
            CollectionKind::Effects => return false,
        };
        self.settings.has_rule(default, place)
    }
}
