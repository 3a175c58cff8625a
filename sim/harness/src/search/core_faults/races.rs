//! The core faults in which another request or a job overtakes a write. `run/races` chooses the pairs.

use std::collections::BTreeSet;

use super::catalogue::{Cell, CoreFault};
use super::site::{Occurrence, SiteKey};
use super::timing::link;
use crate::fault::ProxyFaultKind;
use crate::plan::Plan;
use crate::run::races::{self, Candidate};
use crate::search::census::Census;
use crate::system::{AnySystem, Environment};

/// Like the double click, these follow the first plans of each effect.
const RANK: usize = 1;

/// Two statements without a common value probably touch different rows.
const UNRELATED_RANK: usize = 3;

/// A race on a log, a session or a rate limit is usually harmless.
const BOOKKEEPING_RANK: usize = 5;

/// The cells of a fault-free plan, whose run has `all` these occurrences. `listed` has the races of earlier tests
/// with their sites, and receives the new ones.
pub(super) fn cells(
    all: &[Occurrence<'_>],
    system: &AnySystem,
    plan: &Plan,
    environment: &Environment,
    listed: &mut Vec<(SiteKey, Candidate)>,
) -> Vec<(SiteKey, Cell)> {
    let Some(census) = all.first().map(|one| one.census) else { return Vec::new() };
    if !environment.has_proxy_fault(ProxyFaultKind::Race(1))
        || !races::are_judged(system, plan)
        || !may_race(all, census)
    {
        return Vec::new();
    }
    let cells =
        races::candidates(system, plan, census.policy()).into_iter().filter_map(|candidate| {
            let site = all.iter().find(|one| one.site.moment.trigger() == candidate.packet)?;
            if listed.iter().any(|(_, earlier)| candidate.repeats(earlier)) {
                return None;
            }
            let cell = Cell {
                kind: CoreFault::Race(listed.iter().filter(|(key, _)| *key == site.key).count()),
                rank: if candidate.is_on_bookkeeping {
                    BOOKKEEPING_RANK
                } else if candidate.shares_value {
                    RANK
                } else {
                    UNRELATED_RANK
                },
                faults: vec![environment.fit(candidate.fault.clone())?],
                at_us: site.site.at_us,
                depth: site.relation.depth,
                leads: false,
                only_fails_client: false,
            };
            listed.push((site.key.clone(), candidate));
            Some((site.key.clone(), cell))
        });
    cells.collect()
}

/// Whether a write may meet another request or server. Finding races takes another run.
fn may_race(all: &[Occurrence<'_>], census: &Census) -> bool {
    let calls = all.iter().filter(|call| call.exchange.is_some());
    let (mut requests, others): (Vec<_>, Vec<_>) =
        calls.partition(|call| census.clients.contains(link(call).0));
    requests.retain(|request| request.exchange.is_some_and(|exchange| exchange.is_http1));
    let writers: BTreeSet<_> =
        others.into_iter().filter(|call| call.writes()).map(|call| link(call).0).collect();
    let has_write = !writers.is_empty() || requests.iter().any(|request| request.writes());
    writers.len() > 1 || requests.len() > 1 && has_write
}
