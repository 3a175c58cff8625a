//! Further fault-free runs, so that core faults meet several schedules.

use std::time::Duration;

use crate::plan::{DAY_US, Plan};
use crate::random::Seed;
use crate::run::watchdog::HungPlan;
use crate::search::census::{self, Census};
use crate::search::quiet;
use crate::search::quiet_run::PROGRAM_WORKLOAD_US;
use crate::system::AnySystem;
use crate::world::LinkProfile;

/// The latencies within a rack and between zones.
const LINKS: [LinkProfile; 2] = [
    LinkProfile { latency_us_min: 100, latency_us_max: 600 },
    LinkProfile { latency_us_min: 2_000, latency_us_max: 9_000 },
];

/// The least time in which the jobs of a long workload's last requests can show their sites.
const JOBS_US_MIN: u64 = 30_000_000;

/// Runs the simplest workload with other seeds and latencies, and each of the system's variants.
pub(in crate::search) fn run(
    system: &AnySystem,
    baseline: &Census,
    hang_after: Duration,
) -> Result<Vec<(Plan, Census)>, Box<HungPlan>> {
    let mut heal_at_us = PROGRAM_WORKLOAD_US;
    if baseline.outlasts_clients() {
        heal_at_us = heal_at_us.max(baseline.settled_at_us + JOBS_US_MIN).min(DAY_US);
    }
    let mut works = system.variants();
    works.resize(works.len().max(LINKS.len()), system.simplest());
    let plans =
        works.into_iter().zip(LINKS.into_iter().cycle()).zip(1..).map(|((work, link), seed)| {
            let plan = Plan { heal_at_us, link, ..quiet(work) };
            // Without a boot seed, only the first seed has boot images.
            if system.boot_seed(&plan).is_some() { Plan { seed: Seed(seed), ..plan } } else { plan }
        });
    let mut scenarios = Vec::new();
    for batch in plans.collect::<Vec<_>>().chunks(system.preparation_jobs()) {
        let results = census::in_parallel(batch, |plan| census::within(system, plan, hang_after));
        for (plan, result) in batch.iter().zip(results) {
            // The first run has already validated the workload.
            let Ok((run, census)) = result else { continue };
            if let Some(hung) = HungPlan::of(plan, &run, hang_after) {
                return Err(hung.into());
            }
            scenarios.push((plan.clone(), census));
        }
    }
    Ok(scenarios)
}
