//! Repeats runs with hosts in processes of their own, when their statics could decide the verdict.
//!
//! Two replicas that number their operations with a `static` counter collide in production. In one process they share
//! the counter, and never do. There are these signs of such state:
//!
//! * two runs of a plan differ,
//! * that has happened in [another test](other_tests), and a fault-free run has a larger [`Footprint`] in isolation, or
//! * a host depends on an *orphan*, which is a thread that an ended host has left behind. It then wakes that thread, or
//!   starts its own in isolation.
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

use super::census::Census;
use super::footprint::Footprint;
use super::quiet_run::QuietRun;
use super::targets::surveyed_works;
use super::{census, other_tests, quiet};
use crate::plan::{Plan, PlanError, role_of};
use crate::run::{Run, watchdog};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::system::isolation::{EarlierStatics, Isolation, TrialResult};
use crate::world::{HostFacts, World, machine};

/// Has every later plan run in isolation too. Call this if two runs of a plan have differed.
pub(crate) fn note_statics(system: &AnySystem, hang_after: Duration) -> &TrialResult {
    other_tests::note_statics();
    system.note_statics();
    try_hosts(system, hang_after)
}

fn try_hosts(system: &AnySystem, hang_after: Duration) -> &TrialResult {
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
        let pass_together = |hosts: &BTreeSet<String>| {
            let (has_passed, self_contained) = watch(system, &plan, hosts, hang_after);
            has_passed && self_contained == *hosts
        };
        let mut refused = &hosts - &result.refused;
        // A failure with one isolated host shows that it lacks something of the test's, such as a setting in a `static`.
        // It cannot be a collision of counters, because those of the other hosts have advanced in earlier runs.
        refused.retain(|host| !pass_together(&BTreeSet::from([host.clone()])));
        // It may also be that of another host, which has needed an orphan.
        if !refused.is_empty() && machine::has_orphan() {
            let (_, self_contained) = watch(system, &plan, &hosts, hang_after);
            if !refused.is_disjoint(&self_contained) && pass_together(&self_contained) {
                refused = &refused - &self_contained;
            }
        }
        result.refused.extend(refused);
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

/// Whether a plan passes with some hosts isolated, and those among them that have shared no memory with the test.
fn watch(
    system: &AnySystem,
    plan: &Plan,
    hosts: &BTreeSet<String>,
    hang_after: Duration,
) -> (bool, BTreeSet<String>) {
    let mut trial = for_trial(system);
    trial.isolation = Isolation::Watched(hosts.clone());
    let mut hosts = hosts.clone();
    let watch = move |_: &mut World| {
        move |world: &mut World, _: &Run| {
            hosts.retain(|host| world.is_self_contained(host));
            hosts
        }
    };
    let result = watchdog::observe(&trial, plan, hang_after, watch);
    result.map_or_default(|(run, hosts)| (run.finding.is_none(), hosts.unwrap_or_default()))
}

fn for_trial(system: &AnySystem) -> AnySystem {
    system.uncached().without_comparisons().looking_ahead(LookAhead::Never)
}

/// Looks for state that was in statics before the system's first run.
///
/// `in_process` provides the fault-free run of the busiest workload that is known, or one that has failed.
pub(super) fn compare_with_fresh_statics(
    system: &AnySystem,
    in_process: impl FnOnce() -> Option<QuietRun>,
    hang_after: Duration,
) -> EarlierStatics {
    if !may_isolate_unasked(system) || system.has_statics() {
        return EarlierStatics::Unseen;
    }
    let may_be_filled = other_tests::have_shown_statics(hang_after);
    if !may_be_filled && !machine::has_orphan() {
        return EarlierStatics::Unseen;
    }
    *system.caches.earlier_statics.get_or_init(|| {
        let Some(QuietRun { plan, run, census }) = in_process() else {
            return EarlierStatics::Unseen;
        };
        let isolating = |hosts: BTreeSet<String>| {
            if hosts.is_empty() {
                return None;
            }
            let plan = Plan { isolated: hosts, ..plan.clone() };
            census::within(&for_trial(system), &plan, hang_after).ok()
        };
        let is_sign = |(fresh_run, fresh): &(Run, Census)| {
            may_be_filled
                && census.has_passed
                && Footprint::of(fresh).exceeds(&Footprint::of(&census))
                || needs_orphan(&run, fresh_run)
        };
        // One run clears most systems.
        let hosts = isolable_hosts(system, &plan);
        let Some(all) = isolating(hosts.clone()).filter(|all| !all.1.has_passed || is_sign(all))
        else {
            return EarlierStatics::Unseen;
        };
        // The difference may come from a host that shares memory with the test.
        let fresh = isolating(&hosts & &try_hosts(system, hang_after).passed);
        match fresh.filter(is_sign) {
            Some((fresh_run, _)) if needs_orphan(&run, &fresh_run) => system.note_spoiled_process(),
            Some(_) if !resets_shared_state(system, &plan, hang_after) => system.note_statics(),
            _ if all.1.has_passed => return EarlierStatics::Unchecked,
            _ => return EarlierStatics::Unseen,
        }
        EarlierStatics::Isolated
    })
}

/// Whether building the system resets something that its hosts change, as a test does with a fake in a `static`.
///
/// One run is made after another has been built, so that one misses its reset.
fn resets_shared_state(system: &AnySystem, plan: &Plan, hang_after: Duration) -> bool {
    let system = for_trial(system);
    let (own_system, own_plan) = (system.clone(), plan.clone());
    let run_first = move |_: &mut World| {
        let first = watchdog::run(&own_system, &own_plan, hang_after, |_| ());
        move |_: &mut World, _: &Run| first.ok()
    };
    let Ok((second, Some(Some(first)))) = watchdog::observe(&system, plan, hang_after, run_first)
    else {
        return false;
    };
    first.digest != second.digest
}

/// Like [`compare_with_fresh_statics`], for a replay, which has no survey.
pub(crate) fn compare_work_of(system: &AnySystem, plan: &Plan, hang_after: Duration) {
    let in_process = || {
        if isolable_hosts(system, plan).is_empty() {
            return None;
        }
        QuietRun::of(&for_trial(system), plan.work.clone(), hang_after).ok()
    };
    compare_with_fresh_statics(system, in_process, hang_after);
}

/// Whether a host starts a thread in isolation that it lacks in this process. A global thread starts with its first user,
/// and waking it often makes no system call once it is an orphan.
fn needs_orphan(in_process: &Run, isolated: &Run) -> bool {
    // A failure may have come before the host needed its thread.
    let is_cut_short = in_process.finding.as_ref().is_some_and(|finding| !finding.is_stuck())
        && in_process.simulated < isolated.simulated;
    let most_threads = |run: &Run, name: &str| {
        let replicas = run.hosts.iter().filter(|host| role_of(&host.name) == role_of(name));
        replicas.map(|host| host.most_spawned_threads).max()
    };
    let has_more = |host: &HostFacts| {
        Some(host.most_spawned_threads) > most_threads(in_process, &host.name).or(Some(0))
    };
    machine::has_orphan() && !is_cut_short && isolated.hosts.iter().any(has_more)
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

/// The system with the hosts isolated that can be, for a survey that must not rely on this process.
pub(super) fn isolated_system(system: &AnySystem, hang_after: Duration) -> Option<AnySystem> {
    if system.isolation != Isolation::None {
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
    run_of: impl Fn(&T) -> Option<&Run>,
) -> (Plan, T) {
    let isolated_form = || {
        if !plan.isolated.is_empty() {
            return None;
        }
        let hosts = &try_hosts(system, hang_after).passed;
        (!hosts.is_empty()).then(|| Plan { isolated: hosts.clone(), ..plan.clone() })
    };
    if system.is_process_spoiled()
        && let Some(isolated) = isolated_form()
    {
        let result = run(&isolated);
        return (isolated, result);
    }
    let has_failed = |result: &T| run_of(result).is_some_and(|run| run.finding.is_some());
    let first = run(plan);
    // A dead timer can also hide a bug. Most orphans are idle pools, so a passing run counts only once one was woken.
    let is_suspect = has_failed(&first) || machine::orphan_waker().is_some();
    let may_need_orphan = is_suspect && machine::has_orphan() && may_isolate_unasked(system);
    if !system.has_statics() && !may_need_orphan {
        return (plan.clone(), first);
    }
    let Some(isolated) = isolated_form() else { return (plan.clone(), first) };
    let second = run(&isolated);
    if may_need_orphan
        && let Some((first, second)) = run_of(&first).zip(run_of(&second))
        && needs_orphan(first, second)
    {
        system.note_spoiled_process();
    }
    let only_first_fails = has_failed(&first) && !has_failed(&second);
    if system.is_process_spoiled() || system.has_statics() && !only_first_fails {
        (isolated, second)
    } else {
        (plan.clone(), first)
    }
}
