//! Chooses the takeovers of a workload: both moments at each step of a job, if a successor comes at all. In one more, the
//! job's first request to a service fails, or else its first step.

use std::sync::Arc;

use holdover_events::design::guarantee::{FencedFrom, Guarantee};
use holdover_events::event::EventKind;
use holdover_history::check::NotJudged;
use holdover_history::takeover::{Jobs, Stall, Succession};

use super::rehearsal::{Timers, Unit};
use super::{are_judged, is_destination, rehearsal, scene};
use crate::fault::{PlannedFault, Successor};
use crate::plan::Plan;
use crate::policy::Policy;
use crate::rule::{AS_DESIGNED, Rules};
use crate::run::references::{Made, References};
use crate::run::staged::{loss, stall_fault};
use crate::system::AnySystem;

/// The steps of a job at which a worker stalls early in a sweep.
const LEADING_STEPS: usize = 3;

/// The steps that are tried in turn, if a worker has no claim at the earlier ones yet.
const UNCLAIMED_STEPS_MAX: usize = 3;

/// A takeover that a plan can name.
pub(crate) struct Candidate {
    /// Its trigger is a packet of the fault-free run.
    pub(crate) fault: PlannedFault,
    /// The fault that loses the stalled request, if the worker is to resume with an error.
    pub(crate) loss: Option<PlannedFault>,
    pub(crate) successor: Successor,
    /// Whether it is among the likeliest to show a stale write.
    pub(crate) leads: bool,
}

/// Whether the system logs its effects, and must conform to a design. The experiments before its sweep have then staged
/// the takeovers already. Receipts alone replace none, because another kind of job may log nothing.
fn is_judged_by_design(rules: &mut Rules, scene: &Made) -> bool {
    let mut receipts = scene.observation.records.iter().filter_map(|record| record.event.known());
    receipts.any(|receipt| receipt.kind() == EventKind::EffectCommitted)
        && rules.can_break(AS_DESIGNED)
}

/// The moments at which a stated guarantee forbids a late write. The worker's lease has expired at both.
fn promised_moments(guarantee: Option<Guarantee>) -> &'static [Successor] {
    let Some(guarantee) = guarantee.filter(|guarantee| !guarantee.expiry) else {
        return &Successor::ALL;
    };
    match guarantee.fenced_from {
        FencedFrom::Grant | FencedFrom::Ready => &Successor::ALL,
        FencedFrom::FirstWrite => &[Successor::Finished],
        FencedFrom::Never => &[],
    }
}

/// The takeovers of a fault-free plan, most promising first. Each of its first `jobs_max` kinds of job costs a rehearsal, and
/// so do as many attempts without a poll.
pub(crate) fn candidates(
    system: &AnySystem,
    plan: &Plan,
    policy: Policy,
    jobs_max: usize,
) -> Vec<Candidate> {
    let mut rules = system.rules(&plan.work).unwrap_or_default();
    let moments = promised_moments(rules.guarantee());
    let Some(&first_moment) = moments.first() else { return Vec::new() };
    let system = &system.recording_calls();
    let references = References::new(system, plan, policy, Arc::default());
    let scene = if are_judged(system, plan, &rules) { scene(&references) } else { None };
    let Some(scene) = scene else { return Vec::new() };
    if is_judged_by_design(&mut rules, &scene) {
        return Vec::new();
    }
    let jobs = Jobs::of(&scene.history);
    let destinations = system.destinations();
    let mut all = Vec::new();
    let kinds = [jobs.stalls(), jobs.unpolled_stalls()];
    for mut stalls in kinds.into_iter().flat_map(|kinds| kinds.into_iter().take(jobs_max)) {
        let is_polled = jobs.is_polled(stalls[0]);
        if let Some(first) = stalls.iter().position(|stall| jobs.follows_write(*stall)) {
            stalls.drain(..first);
        }
        let mut result = Err(NotJudged::Unclaimed);
        for _ in 0..UNCLAIMED_STEPS_MAX {
            let Some(first) = stalls.first() else { break };
            result = rehearsal::of(&references, &scene, &jobs, *first, Timers::Run);
            if !is_polled || !matches!(result, Err(NotJudged::Unclaimed)) {
                break;
            }
            stalls.remove(0);
        }
        // A worker that pops its job may first have to register it, as Celery does, before it is ever offered again.
        if let (Err(NotJudged::NoSuccessor(_)), &[first, second, ..]) = (&result, &stalls[..])
            && may_register(&scene, first)
        {
            result = rehearsal::of(&references, &scene, &jobs, second, Timers::Run);
            stalls.remove(0);
        }
        match result {
            // A worker that asks for the lock of its next job holds none.
            Ok(rehearsal) => {
                let Succession { stall: first, first_claim, .. } = rehearsal.succession;
                stalls.retain(|stall| {
                    *stall == first || first_claim == stall.claim || jobs.follows_write(*stall)
                });
            }
            Err(NotJudged::Unclaimed | NotJudged::ExcludedStall) => continue,
            // Nothing shows that it had a claim to lose.
            Err(_) if !is_polled => continue,
            // One run says why nothing was staged.
            Err(_) => {
                all.extend(candidate(&scene, stalls[0], first_moment, false));
                continue;
            }
        }
        let call = |stall: &Stall| &scene.history.operations[stall.step];
        let first = stalls[0];
        let is_repeated = jobs.is_repeated_by_successor(first);
        let moments = if is_repeated { moments } else { &[Successor::Finished] };
        let last_write = stalls.iter().rfind(|stall| call(stall).writes).copied();
        let failing = stalls.iter().find(|stall| call(stall).delivery.store.is_none());
        let failing = failing.copied().unwrap_or(first);
        stalls.sort_by_key(|stall| {
            let is_to_destination =
                call(stall).peer_name().is_some_and(|peer| is_destination(&destinations, peer));
            (*stall != first, !is_to_destination, Some(*stall) != last_write, !call(stall).writes)
        });
        for (place, stall) in stalls.into_iter().enumerate() {
            let leads = place < LEADING_STEPS;
            all.extend(
                moments.iter().filter_map(|moment| candidate(&scene, stall, *moment, leads)),
            );
        }
        // The handler of an error often records it without a fence. A worker that is not frozen would get there at once.
        if is_repeated && !matches!(Unit::of(&jobs, failing, call(&failing)), Unit::Request) {
            let finished = candidate(&scene, failing, Successor::Finished, true);
            all.extend(finished.map(|base| Candidate { loss: loss(&base.fault), ..base }));
        }
    }
    all
}

/// Whether a step writes to the server from which a blocking read has taken its job.
fn may_register(scene: &Made, stall: Stall) -> bool {
    let [claim, step] = [stall.claim, stall.step].map(|call| &scene.history.operations[call]);
    claim.request.as_ref().is_some_and(|request| request.blocks)
        && step.writes
        && step.peer_name() == claim.peer_name()
}

fn candidate(scene: &Made, stall: Stall, successor: Successor, leads: bool) -> Option<Candidate> {
    let step = &scene.history.operations[stall.step];
    let fault = stall_fault(&step.host.name, step.peer_name()?, successor);
    let fault = PlannedFault { trigger: scene.packet(stall.step)?, fault };
    Some(Candidate { fault, loss: None, successor, leads })
}
