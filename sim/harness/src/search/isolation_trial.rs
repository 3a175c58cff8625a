//! Repeats runs with hosts in processes of their own, when their statics could decide the verdict.
//!
//! Two replicas that number their operations with a `static` counter collide in production. In one process they share
//! the counter, and never do. There are three signs of such state:
//!
//! * two runs of a plan differ,
//! * a fault-free run has a larger [`Footprint`] with fresh statics, or
//! * a host wakes an *orphan*, which is a thread that an ended host has left behind.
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
//! A process is *spoiled* for a system whose hosts depend on an orphan, or whose fault-free plan has passed and fails when
//! it is repeated.

use std::collections::BTreeSet;
use std::time::Duration;

use super::footprint::Footprint;
use super::quiet_run::QuietRun;
use super::targets::surveyed_works;
use super::{census, quiet};
use crate::plan::{Plan, PlanError};
use crate::run::{Finding, Run, watchdog};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::system::isolation::{Isolation, TrialResult};
use crate::world::{World, machine};

/// Has every later plan run in isolation too. Call this after a sign of statics.
pub(crate) fn try_hosts(system: &AnySystem, hang_after: Duration) -> &TrialResult {
    system.caches.isolation_trial.get_or_init(|| trial(system, hang_after))
}

/// Finds out which hosts can be isolated.
fn trial(system: &AnySystem, hang_after: Duration) -> TrialResult {
    let mut result = TrialResult::default();
    // Without `holdover-unchanged`, runs also differ by the real clock.
    if !machine::is_interposed() {
        return result;
    }
    let mut rosters = BTreeSet::new();
    for plan in surveyed_works(system).into_iter().map(quiet) {
        let hosts = isolable_hosts(system, &plan);
        for host in &hosts {
            if !result.refused.contains(host) && !passes_alone(system, &plan, host, hang_after) {
                result.refused.insert(host.clone());
            }
        }
        rosters.insert(hosts);
    }
    result.is_incomplete = rosters.len() > 1;
    result.passed =
        rosters.into_iter().flatten().filter(|host| !result.refused.contains(host)).collect();
    result
}

fn isolable_hosts(system: &AnySystem, plan: &Plan) -> BTreeSet<String> {
    system.rehearse(plan).map_or_default(|world| world.isolable_hosts())
}

/// A failure with one isolated host shows that it lacks something of the test's, such as a setting in a `static`. It
/// cannot be a collision of counters, because those of the other hosts have advanced in earlier runs.
fn passes_alone(system: &AnySystem, plan: &Plan, host: &str, hang_after: Duration) -> bool {
    let mut trial = for_trial(system);
    trial.isolation = Isolation::Watched(BTreeSet::from([host.to_owned()]));
    let host = host.to_owned();
    let watch =
        move |_: &mut World| move |world: &mut World, _: &Run| world.is_self_contained(&host);
    let result = watchdog::observe(&trial, plan, hang_after, watch);
    result.is_ok_and(|(run, is_self_contained)| {
        run.finding.is_none() && is_self_contained == Some(true)
    })
}

fn for_trial(system: &AnySystem) -> AnySystem {
    system.uncached().without_comparisons().looking_ahead(LookAhead::Never)
}

/// Looks for state that was in statics before the system's first run, once for each system.
///
/// `in_process` is the fault-free run of the busiest workload that is known, or one that has failed.
pub(super) fn compare_with_fresh_statics(
    system: &AnySystem,
    in_process: &QuietRun,
    hang_after: Duration,
) {
    system.caches.fresh_statics_comparison.get_or_init(|| {
        let QuietRun { plan, run, census } = in_process;
        // A failure stands whatever an isolated run does, unless an orphan has caused it.
        if !may_isolate_unasked(system) || !census.has_passed && machine::orphan_waker().is_none() {
            return;
        }
        let shared = Footprint::of(run, census);
        let isolating = |hosts: &BTreeSet<String>| {
            if hosts.is_empty() {
                return None;
            }
            let plan = Plan { isolated: hosts.clone(), ..plan.clone() };
            let (run, census) = census::within(&for_trial(system), &plan, hang_after).ok()?;
            Some(Footprint::of(&run, &census))
        };
        // Often only the first wake-up of an orphan reaches the kernel, and that may have been in another test.
        let needs_orphan = |fresh: &Footprint| {
            machine::orphan_waker().is_some() && fresh.has_more_threads_than(&shared)
        };
        let is_sign = |fresh: &Footprint| fresh.has_more_steps_than(&shared) || needs_orphan(fresh);
        // One run clears most systems.
        let hosts = isolable_hosts(system, plan);
        if isolating(&hosts).is_none_or(|fresh| fresh.has_passed && !is_sign(&fresh)) {
            return;
        }
        // The difference may come from a host that shares memory with the test.
        let known = system.caches.isolation_trial.get().cloned();
        let result = known.unwrap_or_else(|| trial(system, hang_after));
        if let Some(fresh) = isolating(&(&hosts & &result.passed)).filter(is_sign) {
            system.caches.isolation_trial.get_or_init(|| result);
            if needs_orphan(&fresh) {
                system.note_spoiled_process();
            }
        }
    });
}

/// Like [`compare_with_fresh_statics`], for a replay, which has no survey.
pub(crate) fn compare_work_of(system: &AnySystem, plan: &Plan, hang_after: Duration) {
    if system.caches.fresh_statics_comparison.get().is_none()
        && may_isolate_unasked(system)
        && plan.isolated.is_empty()
        && !isolable_hosts(system, plan).is_empty()
        && let Ok(in_process) = QuietRun::of(&for_trial(system), plan.work.clone(), hang_after)
    {
        compare_with_fresh_statics(system, &in_process, hang_after);
    }
}

/// Checks the names in [`Plan::isolated`], which may include the hosts of other workloads.
pub(crate) fn check_isolated_hosts(system: &AnySystem, plan: &Plan) -> Result<(), PlanError> {
    if plan.isolated.is_empty() {
        return Ok(());
    }
    let mut known = BTreeSet::new();
    for work in surveyed_works(system).into_iter().chain([plan.work.clone()]) {
        known.extend(system.rehearse(&quiet(work))?.hosts().into_iter().map(|host| host.name));
    }
    match plan.isolated.difference(&known).next() {
        Some(name) => Err(PlanError::Invalid {
            subject: format!("`{name}` in plan.isolated"),
            problem: format!("no such host; expected one of: {}", Vec::from_iter(known).join(", ")),
        }),
        None => Ok(()),
    }
}

fn may_isolate_unasked(system: &AnySystem) -> bool {
    machine::is_interposed() && system.isolation == Isolation::None && !system.interface().is_file()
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
    let isolated_form = || {
        if system.is_process_spoiled() {
            try_hosts(system, hang_after);
        }
        let hosts = &system.caches.isolation_trial.get()?.passed;
        if hosts.is_empty() || !plan.isolated.is_empty() {
            return None;
        }
        Some(Plan { isolated: hosts.clone(), ..plan.clone() })
    };
    if system.is_process_spoiled()
        && let Some(isolated) = isolated_form()
    {
        let result = run(&isolated);
        return (isolated, result);
    }
    let first = run(plan);
    let Some(isolated) = isolated_form() else { return (plan.clone(), first) };
    let second = run(&isolated);
    if finding_of(&first).is_some() && finding_of(&second).is_none() && !system.is_process_spoiled()
    {
        return (plan.clone(), first);
    }
    (isolated, second)
}
