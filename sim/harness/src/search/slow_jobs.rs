//! Finds the jobs that start long after the clients have finished, such as one that runs every night.
//!
//! A scout is a fault-free run whose clocks [jump](FastForward) through a day. A jump has reached a slow job if a server
//! then makes a new kind of write, or repeats an effect that is not routine. Each such jump gets a scenario of its own,
//! so the other runs lose no evidence to keys that expire meanwhile.
//!
//! A timer that was due during a jump fires after it. A loop that waits for the clock to show a certain hour is missed.

use std::collections::BTreeSet;
use std::time::Duration;

use holdover_wire::Change;

use super::census::{self, Census};
use super::core_faults::site::{Occurrence, SiteKey, occurrences};
use super::quiet_run::PROGRAM_WORKLOAD_US;
use crate::plan::{FastForward, Plan};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;

const SECOND_US: u64 = 1_000_000;
const MINUTE_US: u64 = 60 * SECOND_US;

/// The scout's stops, in minutes. Each is just after a usual period, and the last lets a nightly job feed an hourly one.
const STOPS_MIN: [u64; 11] = [3, 6, 16, 31, 61, 121, 241, 361, 721, 1_441, 1_502];

/// The time in which a job must write after a jump.
const PAUSE_US: u64 = 3 * SECOND_US;

const SCENARIOS_MAX: usize = 3;

/// The steps that a scout gets beyond those of a usual run. A program may make up for each missed tick.
const FURTHER_STEPS_MAX: u64 = 30_000;

/// A plan for each slow job of a workload. `usual` is the run of `plan`.
///
/// Each repeats the scout up to its job, because the earlier jumps may have given that job its work.
pub(super) fn scenarios(
    system: &AnySystem,
    plan: &Plan,
    usual: &Census,
    hang_after: Duration,
) -> Vec<Plan> {
    // The references of MCP agents have no jumps.
    let has_clients = !usual.clients.is_empty() && !system.has_agents();
    if !has_clients || !usual.has_passed || !may_look_ahead(system, usual) {
        return Vec::new();
    }
    let stand_ins = system.stand_ins();
    let mut known = routine_writes(usual);
    let prompt: Vec<_> = writes(usual).filter(|write| !known.contains(&write.key)).collect();
    let busy_until_us =
        prompt.iter().map(|write| write.site.at_us).fold(usual.busy_until_us, u64::max);
    let is_effect = |write: &Occurrence<'_>| {
        stand_ins.iter().any(|stand_in| write.site.moment.hosts().contains(&stand_in.name()))
    };
    // A worker may register again after a jump, which is no job.
    known.extend(prompt.into_iter().filter(|write| !is_effect(write)).map(|write| write.key));

    let first_after_us = busy_until_us.saturating_sub(usual.settled_at_us) + PAUSE_US;
    let with_jumps = |count: usize, last_us: u64| {
        let fast_forwards = jumps(first_after_us.next_multiple_of(SECOND_US)).take(count).collect();
        let plan = Plan { fast_forwards, ..plan.clone() };
        let heal_at_us =
            usual.settled_at_us.next_multiple_of(SECOND_US) + plan.waits_us() + last_us;
        Plan { heal_at_us, ..plan }
    };
    let scout = with_jumps(STOPS_MIN.len(), PAUSE_US);
    let steps_max = usual.steps + FURTHER_STEPS_MAX;
    let Ok((_, seen)) = census::limited(&system.without_verdict(), &scout, hang_after, steps_max)
    else {
        return Vec::new();
    };
    let mut counts = BTreeSet::new();
    for write in writes(&seen) {
        let count = seen.fast_forwards_us.range(..=write.site.at_us).count();
        if count > 0 && known.insert(write.key) {
            counts.insert(count);
        }
    }
    counts
        .into_iter()
        .take(SCENARIOS_MAX)
        .map(|count| with_jumps(count, PROGRAM_WORKLOAD_US))
        .collect()
}

/// Like [`scenarios`], for a plan without faults that has not run yet.
pub(crate) fn scenarios_of(system: &AnySystem, plan: &Plan, hang_after: Duration) -> Vec<Plan> {
    let system = &system.without_comparisons();
    let usual = census::within(system, plan, hang_after).ok();
    usual.map_or_default(|(_, usual)| scenarios(system, plan, &usual, hang_after))
}

/// The writes that a run still makes long after its work, such as heartbeats.
pub(super) fn routine_writes(census: &Census) -> BTreeSet<SiteKey> {
    let last_jump_us = census.fast_forwards_us.last().copied().unwrap_or(0);
    let idle_from_us = census.busy_until_us.max(last_jump_us).midpoint(census.injectable_until_us);
    writes(census).filter(|write| write.site.at_us > idle_from_us).map(|write| write.key).collect()
}

fn jumps(first_after_us: u64) -> impl Iterator<Item = FastForward> {
    let starts_min = [0].into_iter().chain(STOPS_MIN);
    starts_min.zip(STOPS_MIN).map(move |(from_min, to_min)| FastForward {
        after_us: if from_min == 0 { first_after_us } else { PAUSE_US },
        by_us: (to_min - from_min) * MINUTE_US,
    })
}

/// A job that a fault has stopped may go on only after its period, which a run reaches by looking ahead.
fn may_look_ahead(system: &AnySystem, usual: &Census) -> bool {
    let is_compared = usual.policy().looks_ahead || !system.stand_ins().is_empty();
    system.horizon().look_ahead != LookAhead::Never && system.looks_ahead().unwrap_or(is_compared)
}

/// The writes of servers. A job that only deletes is housekeeping: its repetition is harmless, and its next round makes up
/// for a lost one.
fn writes(census: &Census) -> impl Iterator<Item = Occurrence<'_>> {
    occurrences(census).filter(|one| {
        let request = census.label(one.site.moment).map(|label| &label.request);
        request.is_some_and(|request| request.writes && request.change() != Change::Delete)
            && one.site.is_request
            && one.writes()
            && !one.is_idle()
            && !census.clients.contains(one.site.moment.host())
    })
}
