//! How the writes of a run compare with those of a reference, whatever their store.
//!
//! The state decides whether a run is wrong. Its writes only say why, and whether another right order could explain it.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::History;
use crate::operation::{HostKind, Kind, Operation, SiteName};
use crate::text::group;
use crate::work::{Owner, Relation};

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
            let counterparts = counterparts(
                &Side { history: run, requests: &own_requests, calls: own_calls },
                &Side { history: reference, requests: &usual_requests, calls: usual_calls },
            );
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

/// The writes of one run at one site.
struct Side<'a> {
    history: &'a History,
    requests: &'a [&'a Operation],
    calls: &'a [usize],
}

/// What identifies a write in another run.
struct Context {
    call: usize,
    owner: Owner,
    /// The number of requests before it.
    request_count: usize,
    /// The first known owner among it and the later steps of its thread.
    next_owner: Owner,
}

impl Side<'_> {
    /// `translate` gives each owner in the terms of the run that is judged.
    fn contexts(&self, translate: impl Fn(&Owner) -> Owner) -> Vec<Context> {
        let operations = &self.history.operations;
        let owners = &self.history.works().owners;
        let context = |&call: &usize| {
            let write = &operations[call];
            let next = operations.iter().zip(owners).skip(call).find(|(step, owner)| {
                owner.known().is_some()
                    && step.host.name == write.host.name
                    && step.thread == write.thread
            });
            Context {
                call,
                owner: translate(&owners[call]),
                request_count: self.requests.partition_point(|request| request.at_ns < write.at_ns),
                next_owner: next.map_or(Owner::Unknown, |(_, owner)| translate(owner)),
            }
        };
        self.calls.iter().map(context).collect()
    }
}

/// For each of the reference's writes at one site, that of the run. They pair in order, unless some work lacks its write.
///
/// A write then stands for one of its own work. One without a known owner, such as an addition to a total, first stands for
/// the write that follows the same request and precedes a step of the same work.
fn counterparts(run: &Side<'_>, reference: &Side<'_>) -> Vec<Option<usize>> {
    let works = run.history.works();
    let mut left = run.contexts(Owner::clone);
    let models = reference.contexts(|owner| works.counterpart(owner, reference.history.works()));
    let relation =
        |own: &Context, usual: &Context| works.relation_between(&own.owner, &usual.owner);
    let likeness = |own: &Context, usual: &Context| match relation(own, usual) {
        Relation::Uncertain if own.request_count == usual.request_count => {
            works.relation_between(&own.next_owner, &usual.next_owner).min(Relation::Uncertain)
        }
        other => other,
    };
    let mut found = vec![None; models.len()];
    for wanted in [Relation::Same, Relation::Uncertain] {
        for (usual, counterpart) in models.iter().zip(&mut found) {
            if counterpart.is_none()
                && let Some(place) = left.iter().position(|own| likeness(own, usual) == wanted)
            {
                *counterpart = Some(left.remove(place).call);
            }
        }
    }
    let is_repetition =
        |own: &Context| models.iter().any(|usual| relation(own, usual) == Relation::Same);
    let has_offset = found.contains(&None) && left.iter().all(is_repetition);
    if run.calls.len() < models.len() || has_offset {
        found
    } else {
        run.calls[..models.len()].iter().copied().map(Some).collect()
    }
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
