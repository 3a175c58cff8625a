//! Finds the jobs that start long after the clients have finished, such as one that runs every night.
//!
//! A scout is a fault-free run whose clocks [jump](FastForward) through a day. A jump has reached a slow job if a server
//! then makes a write that the workload has not made before. Each such jump gets a scenario of its own, so the other
//! runs lose no evidence to keys that expire meanwhile.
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

/// The scout's stops, in minutes. Each is at or just after a usual period.
const STOPS_MIN: [u64; 7] = [3, 6, 16, 31, 61, 730, 1_440];

/// The time in which a job must show itself after a jump.
const START_US: u64 = 3 * SECOND_US;

/// The time that a job gets before the jump to the next one.
const JOB_US: u64 = 15 * SECOND_US;

const SCENARIOS_MAX: usize = 3;

/// The steps that a scout gets beyond those of a usual run. A program may make up for each missed tick.
const FURTHER_STEPS_MAX: u64 = 30_000;

/// A plan for each slow job of a workload, with the jumps to it and to the earlier ones. `usual` is the run of `plan`.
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
    let mut known = BTreeSet::new();
    let last_new_us = new_writes_us(usual, &mut known).last().copied().unwrap_or(0);
    let busy_us = last_new_us.max(usual.busy_until_us).saturating_sub(usual.settled_at_us);
    let first_after_us = (busy_us + START_US).next_multiple_of(SECOND_US);
    let with_jumps = |stops_min: &[u64], pause_us: u64, last_us: u64| {
        let mut plan = plan.clone();
        let (mut after_us, mut reached_min) = (first_after_us, 0);
        for stop_min in stops_min {
            let by_us = (stop_min - reached_min) * MINUTE_US;
            plan.fast_forwards.push(FastForward { after_us, by_us });
            (after_us, reached_min) = (pause_us, *stop_min);
        }
        plan.heal_at_us =
            usual.settled_at_us.next_multiple_of(SECOND_US) + plan.waits_us() + last_us;
        plan
    };
    let scout = with_jumps(&STOPS_MIN, START_US, START_US);
    let steps_max = usual.steps + FURTHER_STEPS_MAX;
    let Ok((_, seen)) = census::limited(&system.without_verdict(), &scout, hang_after, steps_max)
    else {
        return Vec::new();
    };
    let stop_of = |at_us| seen.fast_forwards_us.range(..=at_us).count().checked_sub(1);
    let mut stops_min: Vec<_> = new_writes_us(&seen, &mut known)
        .into_iter()
        .filter_map(|at_us| Some(STOPS_MIN[stop_of(at_us)?]))
        .collect();
    stops_min.dedup();
    let counts = 1..=stops_min.len().min(SCENARIOS_MAX);
    counts.map(|count| with_jumps(&stops_min[..count], JOB_US, PROGRAM_WORKLOAD_US)).collect()
}

/// Like [`scenarios`], for a plan without faults that has not run yet.
pub(crate) fn scenarios_of(system: &AnySystem, plan: &Plan, hang_after: Duration) -> Vec<Plan> {
    let system = &system.without_comparisons();
    let usual = census::within(system, plan, hang_after).ok();
    usual.map_or_default(|(_, usual)| scenarios(system, plan, &usual, hang_after))
}

/// A job that a fault has stopped may go on only after its period, which a run reaches by looking ahead.
fn may_look_ahead(system: &AnySystem, usual: &Census) -> bool {
    let is_compared = usual.policy().looks_ahead || !system.stand_ins().is_empty();
    system.horizon().look_ahead != LookAhead::Never && system.looks_ahead().unwrap_or(is_compared)
}

/// The times of the writes that are not among the `known` ones, to which they are added.
fn new_writes_us(census: &Census, known: &mut BTreeSet<SiteKey>) -> Vec<u64> {
    let new =
        occurrences(census).filter(|one| is_work(one, census) && known.insert(one.key.clone()));
    new.map(|one| one.site.at_us).collect()
}

/// A job that only deletes is housekeeping: its repetition is harmless, and its next round makes up for a lost one.
fn is_work(occurrence: &Occurrence<'_>, census: &Census) -> bool {
    let moment = occurrence.site.moment;
    let is_write = census
        .label(moment)
        .is_some_and(|label| label.request.writes && label.request.change() != Change::Delete);
    is_write
        && occurrence.site.is_request
        && occurrence.writes()
        && !occurrence.is_idle()
        && !census.clients.contains(moment.host())
}
