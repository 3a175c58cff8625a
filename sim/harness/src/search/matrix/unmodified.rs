//! Matrix faults for unmodified code, whose timeouts are long and whose hosts have several threads.

use std::collections::BTreeSet;

use super::Candidate;
use crate::fault::{ExecutionUnit, Fault, ProxyFault, ProxyFaultKind};
use crate::plan::role_of;
use crate::search::census::{Census, Moment};
use crate::search::sites::{OUTSIDE_WORKLOAD, RankedMoment};
use crate::search::survey::Survey;
use crate::wire::RequestFault;

/// For programs, the rank by which the general faults follow those of this module.
pub(super) const GENERAL_RANK: usize = 4;

/// For programs, the rank by which each kind of fault has been tried on each role.
const EVERY_KIND_RANK: usize = 3;

/// The faults at a site, ranked relative to it.
pub(super) fn faults(
    survey: &Survey,
    site: &RankedMoment<'_>,
    census: &Census,
) -> Vec<(usize, Fault)> {
    let mut faults = if site.is_step() { holds(survey, site) } else { Vec::new() };
    if survey.policy().centres_on_core_faults {
        faults.extend(interruptions(survey, site));
        faults.extend(of_proxy(site, census));
    } else {
        for (rank, _) in &mut faults {
            *rank = 2 * *rank + 1;
        }
    }
    faults
}

/// Faults that make a worker stale.
fn holds(survey: &Survey, site: &RankedMoment<'_>) -> Vec<(usize, Fault)> {
    let host = site.moment.host();
    // A freeze just before a request also defeats a lease check that precedes the request.
    let first = usize::from(!site.is_request);
    let mut faults = Vec::new();
    if let Some(for_us) = survey.hold_us() {
        faults.push((first, Fault::Freeze { host: host.into(), for_us }));
        faults.push((
            if site.is_request { 4 } else { 2 },
            survey.observed.targets.isolate(host, for_us),
        ));
        if let Moment::Packet { to, .. } | Moment::Message { to, .. } = site.moment {
            faults.push((3, Fault::Late { from: host.into(), to: to.clone(), extra_us: for_us }));
        }
    }
    let for_us = survey.hold_us().unwrap_or(survey.ways().long_us);
    let freeze = |unit| Fault::FreezeOne { host: host.into(), unit, nth: None, for_us };
    if survey.baseline.threaded.contains(host) {
        faults.push((first + 1, freeze(ExecutionUnit::Thread)));
    }
    if survey.baseline.forking.contains(host) {
        faults.push((first + 5, freeze(ExecutionUnit::Process)));
    }
    faults
}

/// Faults that leave an operation half done.
fn interruptions(survey: &Survey, site: &RankedMoment<'_>) -> Vec<(usize, Fault)> {
    let restart_after_us = survey.ways().boot_us;
    let kill = |host: &str| Fault::Kill { host: host.into(), restart_after_us };
    let grace_us = survey.grace_us();
    let drain = |host: &str| Fault::Terminate { host: host.into(), grace_us, restart_after_us };
    match site.moment {
        Moment::Packet { from, .. } if site.is_request => vec![(2, kill(from)), (3, drain(from))],
        Moment::Packet { from, to, .. } => {
            vec![(0, Fault::LoseResponse { from: to.clone(), to: from.clone() }), (2, kill(to))]
        }
        Moment::Event { host, .. } => vec![(0, drain(host)), (1, kill(host))],
        Moment::Sync { host, .. } if site.is_commit => vec![(0, kill(host))],
        _ => Vec::new(),
    }
}

/// Faults of the infrastructure between a client and its server.
fn of_proxy(site: &RankedMoment<'_>, census: &Census) -> Vec<(usize, Fault)> {
    let (Moment::Packet { from, to, .. }, Some(exchange)) =
        (site.moment, census.exchange(site.moment))
    else {
        return Vec::new();
    };
    let mut kinds = vec![(6, ProxyFaultKind::ForgetConnection)];
    let faults = RequestFault::one_of_each_name(&exchange.faults);
    kinds.extend(faults.map(|fault| (1 + fault.rank(), ProxyFaultKind::of_request(fault))));
    kinds.into_iter().map(|(rank, kind)| (rank, ProxyFault::new(from, to, kind).into())).collect()
}

/// Removes duplicates, and moves up the best candidate of each kind for each role.
pub(super) fn diversify(candidates: &mut Vec<Candidate>, sites: &[RankedMoment<'_>]) {
    candidates.sort_by_key(|candidate| candidate.rank);
    let (mut faults, mut kinds) = (BTreeSet::new(), BTreeSet::new());
    candidates.retain(|candidate| faults.insert(candidate.fault.clone()));
    let busy: BTreeSet<_> =
        sites.iter().filter(|site| site.rank < OUTSIDE_WORKLOAD).map(|site| site.scene).collect();
    for Candidate { scene, rank, fault } in candidates {
        let role = fault.fault.hosts().first().map(|host| role_of(host).to_owned());
        if busy.contains(scene) && kinds.insert((fault.fault.name(), role)) {
            *rank = EVERY_KIND_RANK.min(*rank);
        }
    }
}
