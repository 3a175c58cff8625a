//! The copies of requests that a proxy has sent.
//!
//! A copy with an idempotency key, or that of a webhook, is the same request again. Any other is a *second request*,
//! which a correct server may carry out too.

use std::collections::BTreeMap;

use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};

/// A copy that is a request of its own.
#[derive(Clone, Copy, Debug)]
pub struct SecondRequest {
    /// The index of the request that it repeats, if that was found.
    pub original: Option<usize>,
    /// Whether it repeats a client's request, rather than a server's.
    pub is_of_client: bool,
    /// Whether the server has answered both with success.
    pub is_carried_out: bool,
}

/// The second requests of a run, apart from those to stand-ins and the [retries](super::retries).
pub fn second_requests(history: &History) -> Vec<SecondRequest> {
    let operations = &history.operations;
    let is_copy = |call: &Operation| {
        call.kind == Kind::Call
            && call.delivery.packet.is_none()
            && call.is_write()
            && !call.goes_to(HostKind::StandIn)
            && !call.expects_redelivery()
    };
    let copies = operations
        .iter()
        .enumerate()
        .filter(|(index, call)| is_copy(call) && !history.retries.contains(index));
    let requests = copies.map(|(index, copy)| {
        let originals = operations.iter().enumerate().filter(|(_, call)| {
            call.delivery.packet.is_some()
                && call.host.name == copy.host.name
                && call.sent == copy.sent
        });
        let nearest = originals
            .min_by_key(|(_, call)| (call.at_ns > copy.at_ns, call.at_ns.abs_diff(copy.at_ns)));
        let original = nearest.map(|(place, _)| place);
        let is_applied = |place: usize| history.outcomes[place].is_applied;
        SecondRequest {
            original,
            is_of_client: copy.host.kind == HostKind::Client,
            is_carried_out: is_applied(index) && original.is_some_and(is_applied),
        }
    });
    requests.collect()
}

/// Whether the servers of two runs have carried out as many of the clients' requests at each site.
pub fn have_same_requests(run: &History, reference: &History) -> bool {
    let counts = |history: &History| {
        let mut counts = BTreeMap::<_, usize>::new();
        for request in
            history.requests.iter().filter(|request| history.outcomes[request.call].is_applied)
        {
            *counts.entry(history.operations[request.call].site_name()).or_default() += 1;
        }
        counts
    };
    counts(run) == counts(reference)
}
