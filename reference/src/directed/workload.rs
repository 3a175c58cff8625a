//! Candidate workloads for a counterexample.

use holdover_model::check::{Bounds, Counterexample, Happening, Moment};
use holdover_model::design::Design;
use holdover_model::design::request::Key;
use holdover_model::role::{Actor, Signal};

use crate::stack::{AGENTS, Change, Effect, Intervention, Misuse, Timing, WORKERS};
use crate::work::{PlannedIntervention, PlannedTask};

/// Start times of a second operation: with the first, after it, and after a takeover.
const LATER_US: [u64; 3] = [0, 300_000, 1_000_000];

/// The commit latency of a slow mutation. It exceeds the suspicion timeout, but not a lease, or no mutation could
/// finish.
const SLOW_EFFECT_US: u64 = 600_000;

/// An attempt timeout that outlasts a slow mutation.
const LONG_ATTEMPT_TIMEOUT_US: u64 = 650_000;

/// Times for the last intervention: at the start, and while the first operation is in flight.
const INTERVENTION_TIMES_US: [u64; 6] = [0, 5_000, 10_000, 15_000, 20_000, 25_000];

/// A retention period that is shorter than the attempt timeout.
const SHORT_RETENTION_US: u64 = 100_000;

/// Returns the candidate workloads, most likely first.
pub(super) fn of(
    design: &Design,
    bounds: &Bounds,
    counterexample: &Counterexample,
) -> Vec<Vec<PlannedTask>> {
    let mut planned: Vec<_> = counterexample
        .steps
        .iter()
        .filter(|step| matches!(step.happening, Happening::Signal(Signal::Begin(_))))
        .map(|step| PlannedTask {
            agent: AGENTS[matching_agent(counterexample, &step.actor)].to_owned(),
            begin_at_us: 0,
            effect: effect(bounds, &step.actor),
            misuse: None,
        })
        .collect();
    if !design.identity.binds.is_everything() || design.request.key != Key::None {
        // In the checker, all operations request the same change.
        for task in planned.iter_mut().skip(1) {
            task.misuse = Some(Misuse::SameChange { of_task: 0 });
        }
    }
    let reuses = |step: &Moment| matches!(step.happening, Happening::Signal(Signal::ReuseId(_)));
    if counterexample.steps.iter().any(reuses)
        && let Some(task) = planned.first_mut()
    {
        task.misuse = Some(Misuse::IdReused { changed: Change::Payload });
    }
    let later = |later_us: &u64| {
        let mut tasks = planned.clone();
        for task in tasks.iter_mut().skip(1) {
            task.begin_at_us = *later_us;
        }
        tasks
    };
    let variants = if planned.len() > 1 { &LATER_US[..] } else { &LATER_US[..1] };
    variants.iter().map(later).collect()
}

/// Returns the counterexample's interventions, with each candidate timing.
pub(super) fn interventions(
    bounds: &Bounds,
    counterexample: &Counterexample,
) -> Vec<Vec<PlannedIntervention>> {
    let actions = counterexample.steps.iter().flat_map(|step| match &step.happening {
        Happening::Signal(Signal::Revoke(resource)) => {
            vec![Intervention::Revoke(effect(bounds, resource.as_str()))]
        }
        // Only a second recreation repeats a version, because simulated resources start at a later version than the
        // checker's.
        Happening::Signal(Signal::Recreate(resource)) => {
            vec![Intervention::Recreate(effect(bounds, resource.as_str())); 2]
        }
        Happening::Signal(Signal::Misconfigure) => vec![Intervention::Misconfigure],
        _ => vec![],
    });
    let mut actions: Vec<_> =
        actions.map(|intervention| PlannedIntervention { at_us: 0, intervention }).collect();
    let Some(last) = actions.pop() else { return vec![actions] };
    let at = |at_us| [&actions[..], &[PlannedIntervention { at_us, ..last.clone() }]].concat();
    INTERVENTION_TIMES_US.map(at).into()
}

/// Returns the candidate timings. A late effect in the checker may need a delay inside the destination, so it adds slow
/// mutations with a longer attempt timeout.
pub(super) fn timings(counterexample: &Counterexample) -> Vec<Timing> {
    let is_effect = |step: &Moment| matches!(step.happening, Happening::Signal(Signal::Effect(..)));
    let mut steps = counterexample.steps.windows(2);
    let is_late = steps.any(|two| is_effect(&two[1]) && two[1].actor != two[0].actor);
    let forgets = |step: &Moment| matches!(step.happening, Happening::Signal(Signal::Forget(_)));
    let mut usual = Timing::default();
    if counterexample.steps.iter().any(forgets) {
        usual.retention_us = SHORT_RETENTION_US;
    }
    let slow = is_late.then_some(Timing {
        effect_us: SLOW_EFFECT_US,
        attempt_timeout_us: LONG_ATTEMPT_TIMEOUT_US,
        ..usual
    });
    std::iter::once(usual).chain(slow).collect()
}

/// The index of the simulated agent that prefers the worker that the checker's `agent` contacts first.
fn matching_agent(counterexample: &Counterexample, agent: &str) -> usize {
    counterexample
        .steps
        .iter()
        .find_map(|step| match &step.happening {
            Happening::Delivery { post, .. }
                if post.kind == "perform" && post.from.name() == agent =>
            {
                let Actor::Worker(worker) = &post.to else { return None };
                WORKERS.iter().position(|name| *name == worker.as_str())
            }
            _ => None,
        })
        .unwrap_or(0)
}

/// The effect for one of the checker's agents or resources. They share numbers, because the checker assigns resources
/// to operations round-robin.
fn effect(bounds: &Bounds, name: &str) -> Effect {
    let number = name.rsplit('-').next().and_then(|number| u8::from_str_radix(number, 16).ok());
    let resource = number.map_or(0, |number| number.saturating_sub(1) % bounds.resources);
    match resource {
        0 if !bounds.is_conditional => Effect::Invoice,
        0 => Effect::RoutingRule,
        1 => Effect::BillingLimit,
        _ => Effect::WebhookDestination,
    }
}
