//! Whether a repetition is the same request, which counts once, or a second request, which a server may carry out too.
//!
//! A webhook or a request with an idempotency key is always the same request. So is a `PUT` or a `DELETE`, unless another
//! write comes between its attempts. For example, `PUT /cart` rightly fills the cart again after `POST /checkout` has
//! emptied it. It does not matter whether the client, a proxy or holdover repeats it.
//!
//! These functions see only one run. The checks also test whether such a write has mattered, with a reference in which the
//! copy directly follows its original.

use std::collections::BTreeMap;

use super::ids;
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::text::{body_of, request_line, words_of};

/// Whether two attempts at a request, in either order, must count once.
pub(crate) fn is_same_request(history: &History, attempt: &Operation, other: &Operation) -> bool {
    may_come_again(history, attempt)
        || attempt.has_idempotent_method() && !has_write_between(history, attempt, other)
}

/// Whether a copy that a proxy or holdover has sent is [the same request](is_same_request) as its original.
pub(crate) fn counts_once(history: &History, copy: &Operation) -> bool {
    counts_with(history, copy, original_of(history, copy))
}

/// Like [`counts_once`], if the index of the original has been looked up.
fn counts_with(history: &History, copy: &Operation, original: Option<usize>) -> bool {
    match original {
        Some(original) => is_same_request(history, copy, &history.operations[original]),
        None => may_come_again(history, copy),
    }
}

/// Only a whole run shows a key in HTTP/2, or who has made up a client token.
fn may_come_again(history: &History, attempt: &Operation) -> bool {
    attempt.expects_redelivery() || ids::has_key(history, attempt)
}

/// Whether another write, of a client or to the same server, may have been carried out between two attempts.
fn has_write_between(history: &History, attempt: &Operation, other: &Operation) -> bool {
    let from_ns = attempt.at_ns.min(other.at_ns);
    let until_ns = last_seen_ns(attempt).max(last_seen_ns(other));
    let server = attempt.peer.as_ref().map(|peer| &peer.role);
    history.operations.iter().any(|call| {
        let is_to_same_server = call.peer.as_ref().map(|peer| &peer.role) == server;
        // A client's request is open during the attempts that a server makes for it.
        let are_of_clients =
            call.host.kind == HostKind::Client && attempt.host.kind == HostKind::Client;
        call.is_write()
            && (is_to_same_server || are_of_clients)
            && call.delivery.arrived_ns.is_some_and(|arrived_ns| arrived_ns < until_ns)
            && from_ns < last_seen_ns(call)
            && !asks_the_same(call, attempt)
            && !asks_the_same(call, other)
    })
}

/// A request without a response may arrive long after it was sent.
fn last_seen_ns(call: &Operation) -> u64 {
    call.end_ns().max(call.delivery.arrived_ns.unwrap_or(0))
}

/// Headers do not count, because a retry may have new credentials. The words include those of the query.
/// Equal words alone would take a transfer from A to B for a repetition of one from B to A.
fn asks_the_same(call: &Operation, other: &Operation) -> bool {
    call.host.name == other.host.name
        && request_line(&call.sent) == request_line(&other.sent)
        && body_of(&call.sent) == body_of(&other.sent)
        && words_of(&call.sent) == words_of(&other.sent)
}

/// The index of the request that a copy repeats.
fn original_of(history: &History, copy: &Operation) -> Option<usize> {
    let originals = history.operations.iter().enumerate().filter(|(_, call)| {
        call.delivery.packet.is_some() && call.host.name == copy.host.name && call.sent == copy.sent
    });
    let nearest = originals
        .min_by_key(|(_, call)| (call.at_ns > copy.at_ns, call.at_ns.abs_diff(copy.at_ns)));
    nearest.map(|(index, _)| index)
}

/// A proxy's copy of a write.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProxyCopy {
    /// Its index among the operations.
    call: usize,
    /// The index of the request that it repeats, if that was found.
    pub original: Option<usize>,
    /// Whether it repeats a client's request, rather than a server's.
    pub is_of_client: bool,
    /// Whether the server has answered both with success.
    pub is_carried_out: bool,
}

/// The proxies' copies that are requests of their own.
pub(crate) fn second_requests(history: &History) -> Vec<ProxyCopy> {
    let mut copies = of_proxies(history);
    copies.retain(|copy| !counts_with(history, &history.operations[copy.call], copy.original));
    copies
}

/// The copies of a run, apart from those to stand-ins and the [retries](super::retries).
pub(crate) fn of_proxies(history: &History) -> Vec<ProxyCopy> {
    let operations = &history.operations;
    let is_copy = |call: &Operation| {
        call.kind == Kind::Call
            && call.delivery.packet.is_none()
            && call.is_write()
            && !call.goes_to(HostKind::StandIn)
    };
    let copies = operations
        .iter()
        .enumerate()
        .filter(|(index, call)| is_copy(call) && !history.retries.contains(index));
    let requests = copies.map(|(index, copy)| {
        let original = original_of(history, copy);
        let is_applied = |place: usize| history.outcomes[place].is_applied;
        ProxyCopy {
            call: index,
            original,
            is_of_client: copy.host.kind == HostKind::Client,
            is_carried_out: is_applied(index) && original.is_some_and(is_applied),
        }
    });
    requests.collect()
}

/// Whether the servers of two runs have carried out as many of the clients' requests at each site.
pub(crate) fn have_same_requests(run: &History, reference: &History) -> bool {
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
