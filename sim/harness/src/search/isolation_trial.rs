//! Repeats runs with hosts in processes of their own, when their statics could decide the verdict.
//!
//! Two replicas that number their operations with a `static` counter collide in production. In one process they share
//! the counter, and never do. There are two signs of such state: two runs of a plan differ, or a host wakes an *orphan*,
//! which is a thread that an ended host has left behind.
//!
//! Isolation also cuts the memory that a test shares on purpose, so neither kind of run is enough:
//!
//! | In the test's process | Isolated | The run that counts |
//! | --- | --- | --- |
//! | Any | Fails | The isolated one, which replays exactly |
//! | Passes | Passes | The isolated one |
//! | Fails | Passes | The first, since its rule may read shared memory |
//! | Is spoiled by earlier runs | Any | The isolated one |
//!
//! A process is *spoiled* if a host has woken an orphan, or if a fault-free plan that has passed fails when it is repeated.

use std::collections::BTreeSet;
use std::time::Duration;

use super::quiet;
use super::targets::DRAWN;
use crate::plan::Plan;
use crate::random::Seed;
use crate::run::{Finding, Run, watchdog};
use crate::stand_in::rules::DefaultRule;
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::system::isolation::{Isolation, TrialResult};
use crate::world::{World, machine};

/// Finds out which hosts can be isolated, unless that is known. Call this after a sign of statics.
pub(crate) fn try_hosts(system: &AnySystem, hang_after: Duration) -> &TrialResult {
    system.caches.isolation_trial.get_or_init(|| {
        // Without `holdover-unchanged`, runs also differ by the real clock.
        if !machine::is_interposed() {
            return TrialResult::default();
        }
        let mut works = vec![system.simplest()];
        for work in (0..DRAWN).map(|seed| system.draw(Seed(seed))) {
            if !works.contains(&work) {
                works.push(work);
            }
        }
        let mut result = TrialResult::default();
        let mut rosters = BTreeSet::new();
        for plan in works.into_iter().map(quiet) {
            let hosts = system.rehearse(&plan).map_or_default(|world| world.isolable_hosts());
            for host in &hosts {
                if !result.refused.contains(host) && !passes_alone(system, &plan, host, hang_after)
                {
                    result.refused.insert(host.clone());
                }
            }
            rosters.insert(hosts);
        }
        result.is_incomplete = rosters.len() > 1;
        result.passed =
            rosters.into_iter().flatten().filter(|host| !result.refused.contains(host)).collect();
        result
    })
}

/// A failure with one isolated host shows that it lacks something of the test's, such as a setting in a `static`. It
/// cannot be a collision of counters, because those of the other hosts have advanced in earlier runs.
fn passes_alone(system: &AnySystem, plan: &Plan, host: &str, hang_after: Duration) -> bool {
    let mut trial = system.uncached().without_comparisons().looking_ahead(LookAhead::Never);
    trial.isolation = Isolation::Watched(BTreeSet::from([host.to_owned()]));
    let host = host.to_owned();
    let watch =
        move |_: &mut World| move |world: &mut World, _: &Run| world.is_self_contained(&host);
    let result = watchdog::observe(&trial, plan, hang_after, watch);
    result.is_ok_and(|(run, is_self_contained)| {
        run.finding.is_none() && is_self_contained == Some(true)
    })
}

/// The system with isolated hosts, if its runs in this process have just turned out to be meaningless.
pub(super) fn outside_spoiled_process(
    system: &AnySystem,
    hang_after: Duration,
) -> Option<AnySystem> {
    if system.isolation != Isolation::None || !system.is_process_spoiled() {
        return None;
    }
    let hosts = &try_hosts(system, hang_after).passed;
    let mut isolated = system.clone();
    isolated.isolation = Isolation::Planned(hosts.clone());
    if hosts.is_empty() { None } else { Some(isolated) }
}

/// Calls `run` for a plan, for its isolated form or for both. Returns the plan that counts, with its result.
pub(crate) fn run_both_ways<T>(
    system: &AnySystem,
    plan: &Plan,
    hang_after: Duration,
    run: impl Fn(&Plan) -> T,
    finding_of: impl Fn(&T) -> Option<&Finding>,
) -> (Plan, T) {
    let isolated_form = |suspects_process: bool| {
        if suspects_process {
            try_hosts(system, hang_after);
        }
        let hosts = &system.caches.isolation_trial.get()?.passed;
        if hosts.is_empty() || !plan.isolated.is_empty() {
            return None;
        }
        Some(Plan { isolated: hosts.clone(), ..plan.clone() })
    };
    if system.is_process_spoiled()
        && let Some(isolated) = isolated_form(true)
    {
        let result = run(&isolated);
        return (isolated, result);
    }
    let first = run(plan);
    let suspects_process = system.is_process_spoiled()
        || finding_of(&first).is_some_and(|finding| may_await_orphan(plan, finding));
    let Some(isolated) = isolated_form(suspects_process) else { return (plan.clone(), first) };
    let second = run(&isolated);
    if finding_of(&first).is_some() && finding_of(&second).is_none() && !suspects_process {
        return (plan.clone(), first);
    }
    (isolated, second)
}

/// Often only the first wake-up of an orphan reaches the kernel, and that may have been in another test. Later ones
/// show only as work that never ends. A failure without faults stands, because it has cut the survey short.
fn may_await_orphan(plan: &Plan, finding: &Finding) -> bool {
    let is_unfinished = finding.is_stuck() || finding.class() == DefaultRule::WorkFinishes.name();
    is_unfinished && !plan.faults.is_empty() && machine::orphan_waker().is_some()
}
