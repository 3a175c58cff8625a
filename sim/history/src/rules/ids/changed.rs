//! Finds the id that a client has sent again with another payload, and that its server has not refused.

use super::links::{Answer, Links, UsualIds};
use super::request::{Basis, Change, KeyedRequest};
use super::shared::Usual;
use super::{IdBreach, IdViolation, one_per_route};
use crate::operation::HostKind;
use crate::rules::Doubt;

/// The requests in which the workload changes a payload, each after the one that its client had seen accepted.
fn pairs<'a>(links: &'a Links<'_>) -> Vec<[&'a KeyedRequest; 2]> {
    let mut pairs = links.reuses(HostKind::Client);
    pairs.retain(|[first, second]| {
        let reply = links.run.operations[first.call].delivery.reply.as_ref();
        first.id.basis != Basis::Other
            && !first.changes(second).is_empty()
            && links.run.outcomes[first.call].is_confirmed
            && reply.is_some_and(|reply| reply.at_ns <= links.run.operations[second.call].at_ns)
    });
    pairs
}

/// Whether a server has refused such a request.
pub(crate) fn has_refusal(links: &Links<'_>) -> bool {
    pairs(links)
        .into_iter()
        .any(|pair| links.answer(pair) == Answer::Refused && links.is_keyed(pair[0]))
}

/// If the run `has_faults`, a request counts only if the workload also sends it without them. Any other is a retry.
pub(crate) fn violations(
    links: &Links<'_>,
    usual: &dyn Usual,
    has_faults: bool,
) -> Vec<IdViolation> {
    let judge = |pair: [&KeyedRequest; 2]| {
        let [first, second] = pair;
        let answer = links.answer(pair);
        let is_certain =
            is_wrong(links, pair, answer)? && first.changes(second).iter().any(Change::is_steady);
        if has_faults && usual.runs().iter().all(|run| run.usual_ids(pair) != UsualIds::Shared) {
            return None;
        }
        let breach = IdBreach::Changed { answer, is_probe: false };
        Some(IdViolation::new(breach, pair, is_certain, Doubt::ChangedPayload))
    };
    one_per_route(pairs(links).into_iter().filter_map(judge).collect())
}

/// Whether it is certain that an answer to a changed payload is wrong. `None` if it is right, or the value is no key.
pub(super) fn is_wrong(
    links: &Links<'_>,
    [first, second]: [&KeyedRequest; 2],
    answer: Answer,
) -> Option<bool> {
    let is_key = first.id.basis == Basis::Key;
    // Two users may each have the key 1.
    let is_one_key =
        is_key && first.shares_scope(second) && first.sender.name == second.sender.name;
    match answer {
        Answer::FirstResult => (is_key || !links.has_issued_id(first)).then_some(true),
        Answer::SameResponse => is_one_key.then_some(true),
        Answer::OwnResult | Answer::Unclear => is_one_key.then_some(false),
        Answer::Refused | Answer::Open => None,
    }
}
