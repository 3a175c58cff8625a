//! How the writes of a run compare with those of a reference, whatever their store.
//!
//! The state decides whether a run is wrong. Its writes only say why, and whether another right order could explain it.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::History;
use crate::operation::{HostKind, Kind, Operation, SiteName};
use crate::text::group;
use crate::work::Relation;

/// The indices are those of the reference's operations.
pub(crate) struct Writes {
    /// The first write that the run has made less often.
    pub(crate) lacking: Option<usize>,
    /// The last that it has made more often.
    pub(crate) repeated: Option<usize>,
    /// Whether a request has overtaken earlier work, or several senders have no fixed order.
    pub(crate) may_be_reordered: bool,
}

/// The indices of the writes that servers and stores have carried out, apart from the fills of a cache.
fn by_site(run: &History) -> BTreeMap<SiteName, Vec<usize>> {
    let reads = run.reads.iter().flat_map(|read| run.handling(&run.operations[read.call]));
    let fills: BTreeSet<_> =
        reads.filter(|step| step.fills_cache()).map(|step| step.site).collect();
    let writes = (0..run.operations.len()).filter(|index| {
        let call = &run.operations[*index];
        call.kind == Kind::Call
            && call.host.kind == HostKind::Server
            && call.request.is_some()
            && call.is_write()
            && run.outcomes[*index].is_applied
            && !fills.contains(&call.site)
    });
    group(writes, |index| run.operations[*index].site_name())
}

/// The sites whose number of writes follows from the workload, unlike that of a poll.
pub(crate) fn steady_sites(runs: &[std::sync::Arc<History>]) -> BTreeSet<SiteName> {
    let counts = runs.iter().filter(|run| run.state.is_some()).map(|run| {
        let start_ns = run.start_ns();
        let mut sites = by_site(run);
        // A server repeats its start-up after any restart.
        sites.retain(|_, calls| calls.iter().any(|call| run.operations[*call].at_ns >= start_ns));
        sites.into_iter().map(|(site, calls)| (site, calls.len())).collect::<BTreeSet<_>>()
    });
    counts.reduce(|one, other| &one & &other).into_iter().flatten().map(|(site, _)| site).collect()
}

/// The indices of the writes at those sites.
pub(crate) fn at_steady_sites(run: &History, steady_sites: &BTreeSet<SiteName>) -> Vec<usize> {
    let sites = by_site(run).into_iter().filter(|(site, _)| steady_sites.contains(site));
    sites.flat_map(|(_, calls)| calls).collect()
}

impl Writes {
    pub(crate) fn of(
        run: &History,
        reference: &History,
        steady_sites: &BTreeSet<SiteName>,
    ) -> Self {
        let [own, mut usual] = [run, reference].map(by_site);
        usual.retain(|site, _| steady_sites.contains(site));
        let [own_requests, usual_requests] = [run, reference].map(requests);
        let senders: BTreeSet<_> = own_requests.iter().map(|request| &request.host.name).collect();
        let overlap = |pair: &[&Operation]| pair[1].at_ns < pair[0].end_ns();
        let may_be_reordered = senders.len() > 1 || own_requests.windows(2).any(overlap);
        let mut writes = Self { lacking: None, repeated: None, may_be_reordered };
        for (site, usual_calls) in &usual {
            let own_calls = own.get(site).map_or(&[][..], Vec::as_slice);
            writes.lacking =
                writes.lacking.into_iter().chain(usual_calls.get(own_calls.len()).copied()).min();
            if own_calls.len() > usual_calls.len() {
                writes.repeated = writes.repeated.max(usual_calls.last().copied());
            }
            let counterparts = counterparts([run, reference], [own_calls, usual_calls]);
            for (call, own_call) in usual_calls.iter().zip(counterparts) {
                let at_ns = reference.operations[*call].at_ns;
                let next = usual_requests.partition_point(|request| request.at_ns < at_ns);
                let own_ns = own_call.map_or(u64::MAX, |call| run.operations[call].at_ns);
                // A job that never ran may have been cancelled, but not by another request of its own kind.
                let may_cancel = |request: &Operation| {
                    next.checked_sub(1)
                        .is_none_or(|cause| usual_requests[cause].request != request.request)
                };
                writes.may_be_reordered |= reference.is_overtakable(at_ns)
                    && own_requests.get(next).is_some_and(|request| {
                        request.at_ns < own_ns && (own_ns != u64::MAX || may_cancel(request))
                    });
            }
        }
        writes
    }
}

/// For each of the reference's calls at one site, that of the run. If some are lacking, their works say which.
fn counterparts(
    [run, reference]: [&History; 2],
    [own, usual]: [&[usize]; 2],
) -> Vec<Option<usize>> {
    if own.len() >= usual.len() {
        return own[..usual.len()].iter().copied().map(Some).collect();
    }
    let works = run.works();
    let mut left = own.to_vec();
    let counterpart = |call: &usize| {
        let owner = works.counterpart(&reference.works().owners[*call], reference.works());
        let may_be_same = |other: &usize| {
            works.relation_between(&works.owners[*other], &owner) != Relation::Apart
        };
        let place = left.iter().position(may_be_same)?;
        Some(left.remove(place))
    };
    usual.iter().map(counterpart).collect()
}

/// The writes of clients and the webhooks that a server has carried out, without their copies.
fn requests(run: &History) -> Vec<&Operation> {
    let calls = run.operations.iter().zip(&run.outcomes).filter(|(call, outcome)| {
        call.kind == Kind::Call
            && call.host.kind != HostKind::Server
            && call.goes_to(HostKind::Server)
            && call.is_write()
            && call.delivery.packet.is_some()
            && outcome.is_applied
    });
    calls.map(|(call, _)| call).collect()
}
