//! The core faults in which a worker stalls until it has been replaced. `run/takeovers` chooses the steps.

use std::collections::BTreeSet;

use super::catalogue::{Cell, CoreFault};
use super::site::{Occurrence, SiteKey};
use super::timing::link;
use crate::fault::{ProxyFaultKind, Successor};
use crate::plan::Plan;
use crate::run::takeovers;
use crate::search::sites::OUTSIDE_WORKLOAD;
use crate::system::{AnySystem, Depth, Environment};

/// The kinds of job that are tried. Each costs a rehearsal before the sweep starts.
const JOBS_MAX: usize = 3;

/// The further steps of a job rarely show more than its first and its last.
const LATER_RANK: usize = 3;

/// A handler takes and releases a lock, and so does its rival.
const LOCKING_WRITES_MIN: usize = 4;

/// The cells of a fault-free plan, whose run has `all` these occurrences. `staged` has the steps of the jobs of earlier
/// tests, and receives the new ones.
pub(super) fn cells(
    all: &[Occurrence<'_>],
    system: &AnySystem,
    plan: &Plan,
    environment: &Environment,
    staged: &mut BTreeSet<SiteKey>,
) -> Vec<(SiteKey, Cell)> {
    let Some(census) = all.first().map(|one| one.census) else { return Vec::new() };
    // Finding the jobs takes another run.
    let handler_writes = all.iter().filter(|call| call.is_in_handler && call.writes());
    let may_lock = handler_writes.count() >= LOCKING_WRITES_MIN;
    let may_be_step = |call: &&Occurrence<'_>| {
        call.exchange.is_some()
            && (!call.is_in_handler || may_lock && call.writes())
            && !call.is_idle()
            && call.site.rank < OUTSIDE_WORKLOAD
            && !census.clients.contains(link(call).0)
    };
    let earlier = staged.clone();
    staged.extend(all.iter().filter(may_be_step).map(|step| step.key.clone()));
    if staged.len() == earlier.len()
        || !environment.has_proxy_fault(ProxyFaultKind::Takeover(Successor::Working))
    {
        return Vec::new();
    }
    let candidates = takeovers::candidates(system, plan, census.policy(), JOBS_MAX).into_iter();
    let cells = candidates.enumerate().filter_map(|(place, candidate)| {
        let site = all.iter().find(|one| one.site.moment.trigger() == candidate.fault.trigger)?;
        let kind = match candidate.loss {
            Some(_) => CoreFault::TakeoverWithError,
            None => CoreFault::StagedTakeover(candidate.successor),
        };
        let faults = [candidate.fault].into_iter().chain(candidate.loss);
        let cell = Cell {
            kind,
            rank: if candidate.leads { place } else { LATER_RANK },
            faults: faults.map(|planned| environment.fit(planned)).collect::<Option<_>>()?,
            at_us: site.site.at_us,
            depth: Depth::Effects,
            leads: candidate.leads,
            only_fails_client: false,
        };
        (!earlier.contains(&site.key)).then(|| (site.key.clone(), cell))
    });
    cells.collect()
}
