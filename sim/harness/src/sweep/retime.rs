//! Retiming of format-1 plans, which were recorded on a different TCP model.
//!
//! Shrinking leaves a plan with the shortest faults that still fail, so a small shift in packet
//! timing can hide the failure. Reporting such a plan as fixed would be a false pass. Instead, the
//! same workload and faults are tried with nearby timings.

use std::time::Duration;

use super::Install;
use crate::plan::edit::change_durations;
use crate::plan::{NOTHING, Plan, SavedPlan};
use crate::random::{Seed, between};
use crate::run::{Finding, watchdog};
use crate::system::AnySystem;

/// The number of timings tried before the plan counts as no longer failing.
const ATTEMPTS: u64 = 200;

/// The largest increase of a duration.
const STRETCH_PERCENT_MAX: u64 = 30;

/// Returns `saved`, retimed if it is a format-1 plan that only reproduces its finding that way.
pub(super) fn retime(
    system: &AnySystem,
    saved: SavedPlan,
    hosts: Install,
    hang_after: Duration,
) -> SavedPlan {
    let expected = &saved.expected;
    // A plan without a checksum was edited, and runs exactly as written.
    if !saved.is_migrated() || expected.finding == NOTHING || expected.plan_sha256.is_none() {
        return saved;
    }
    // `None` ends the search: the plan is invalid or hangs, which the replay reports.
    let reproduces = |plan: &Plan| {
        let copy = plan.clone();
        let run = watchdog::run(system, plan, hang_after, move |world| hosts(world, &copy));
        match run.ok()?.finding {
            Some(Finding::Hang { .. }) => None,
            finding => Some(finding.is_some_and(|finding| finding.is_saved_as(&expected.finding))),
        }
    };
    if reproduces(&saved.plan) != Some(false) {
        return saved;
    }
    for attempt in 1..=ATTEMPTS {
        let (plan, change) = nearby(&saved.plan, attempt);
        match reproduces(&plan) {
            Some(true) => return saved.retimed(plan, change),
            Some(false) => {}
            None => break,
        }
    }
    saved
}

/// Returns a plan with slightly different timing, and a description. Early attempts change least.
fn nearby(original: &Plan, attempt: u64) -> (Plan, String) {
    let mut random = Seed(attempt).stream("retiming");
    let mut percent = || between(&mut random, 0, attempt.min(STRETCH_PERCENT_MAX));
    let (latency_percent, fault_percent) = (percent(), percent());
    let mut plan = Plan { seed: Seed(original.seed.0.wrapping_add(attempt)), ..original.clone() };
    plan.link.latency_us_max = stretched(plan.link.latency_us_max, latency_percent);
    for planned in &mut plan.faults {
        change_durations(&mut planned.fault, &|_, us| stretched(us, fault_percent));
    }
    let change = format!(
        "seed {} (was {}), maximum latency +{latency_percent}%, fault durations +{fault_percent}%",
        plan.seed, original.seed
    );
    (plan, change)
}

fn stretched(us: u64, percent: u64) -> u64 {
    us.saturating_add(us / 100 * percent)
}
