//! Finds the intent that servers have attempted twice, and that their receiver has carried out twice, as it must if the
//! attempts have two ids.
//!
//! One work may rightly send several equal requests, so the ids are counted beside a reference. Requests are counted
//! together if they differ only in words with digits, because a retry may have another attempt number or serial id.

use holdover_standin::words;

use super::links::{Answer, Links, has_new_result, has_number};
use super::request::{Basis, Change, KeyedRequest, outline};
use super::{IdBreach, IdViolation, one_per_route};
use crate::operation::HostKind;
use crate::rules::{Doubt, copies};
use crate::text::{group, has_digit, text_of};
use crate::work::{ID_CHARS_MIN, Relation};

/// Whether the rule compares the id of a request. HTTP defines a `PUT` or a `DELETE` as harmless to repeat.
fn is_counted(links: &Links<'_>, request: &KeyedRequest) -> bool {
    let is_key = request.id.basis == Basis::Key;
    request.is_accepted()
        && (is_key || request.id.basis == Basis::Operation && !request.id.is_header)
        && !links.run.operations[request.call].has_idempotent_method()
}

/// The second attempts with the id of the first, each after that.
fn retries<'a>(links: &'a Links<'_>) -> Vec<[&'a KeyedRequest; 2]> {
    let mut pairs = links.reuses(HostKind::Server);
    pairs.retain(|[first, second]| {
        is_counted(links, second)
            && first.site == second.site
            && first.likeness(outline) == second.likeness(outline)
            && links.is_keyed(first)
            && links.relation([first, second]) != Relation::Apart
    });
    pairs
}

/// Whether a receiver has accepted a second attempt with its id, so that the rule could have failed.
pub(crate) fn applies(links: &Links<'_>) -> bool {
    !retries(links).is_empty()
}

/// The retries that have kept their id, but have got a new result. That may be only a counter or a present balance.
pub(crate) fn unrecognised(links: &Links<'_>) -> Vec<IdViolation> {
    let mut pairs = retries(links);
    pairs.retain(|pair| has_new_result(*pair) && links.repeats_writes(*pair) != Some(false));
    let violations = pairs
        .into_iter()
        .map(|pair| IdViolation::new(IdBreach::Unrecognised, pair, false, Doubt::NewResult));
    one_per_route(violations.collect())
}

/// The retries that have kept their key but have drawn another value anew, such as the id of the object that they create,
/// and were refused. The first attempt has then taken effect, and no attempt has told the sender.
pub(crate) fn redrawn(links: &Links<'_>) -> Vec<IdViolation> {
    let pairs = links.reuses(HostKind::Server);
    let is_refused =
        |pair: [&KeyedRequest; 2]| matches!(links.answer(pair), Answer::Refused | Answer::Unclear);
    let judge = |pair: [&KeyedRequest; 2]| {
        let [first, second] = pair;
        let changes = first.changes(second);
        let is_result = |change: &Change<'_>| {
            first.response.iter().flatten().any(|(_, value)| value == change.values[0])
        };
        let mut retries = pairs.iter().filter(|[original, _]| original.call == first.call);
        let is_orphaned = first.id.basis == Basis::Key
            && !links.run.outcomes[first.call].is_confirmed
            && !changes.iter().any(Change::is_steady)
            && changes.iter().any(is_result)
            && is_refused(pair)
            && retries.all(|retry| is_refused(*retry) || !retry[1].is_accepted());
        is_orphaned.then(|| IdViolation::new(IdBreach::Redrawn, pair, false, Doubt::RefusedRetry))
    };
    one_per_route(pairs.iter().copied().filter_map(judge).collect())
}

/// The groups of alike requests with several ids, each with the first request of each id.
pub(crate) fn suspects<'a>(links: &'a Links<'_>) -> Vec<Vec<&'a KeyedRequest>> {
    // A proxy's copy without a key is a request of its own, which no reference has.
    if copies::second_requests(links.run)
        .iter()
        .any(|copy| copy.is_carried_out && copy.is_of_client)
    {
        return Vec::new();
    }
    let counted = links.sent_by(HostKind::Server).filter(|request| is_counted(links, request));
    let classes =
        group(counted, |request| (&request.site, &request.id.name, request.likeness(outline)));
    let mut all: Vec<_> = classes.into_values().collect();
    for alike in &mut all {
        let mut ids = std::collections::BTreeSet::new();
        alike.retain(|request| ids.insert(&request.id.value));
    }
    all.retain(|alike| alike.len() > 1);
    all
}

/// The [`suspects`] that have more ids than in a `reference` with the same requests.
///
/// A kind of request that the reference lacks is not judged if that `has_same_seed`. It may take other work back.
pub(crate) fn violations(
    links: &Links<'_>,
    suspects: &[Vec<&KeyedRequest>],
    reference: &Links<'_>,
    has_same_seed: bool,
) -> Vec<IdViolation> {
    let mut found = Vec::new();
    for alike in suspects {
        let likeness = alike[0].likeness(outline);
        let mut usual = reference.distinct(alike[0]);
        usual.retain(|request| request.likeness(outline) == likeness);
        if alike.len() <= usual.len() || usual.is_empty() && has_same_seed {
            continue;
        }
        let Some(pair) = likeliest_attempts(links, alike) else { continue };
        let Some(has_taken_effect) = has_taken_effect_again(links, pair) else { continue };
        let is_certain =
            has_taken_effect && are_attempts(links, pair) && !may_be_taken_back(links, pair);
        let breach = IdBreach::Renewed { count: alike.len(), usual: usual.len() };
        found.push(IdViolation::new(breach, pair, is_certain, Doubt::NewId));
    }
    one_per_route(found)
}

/// The two that are most alike, among those that may belong to one work.
fn likeliest_attempts<'a>(
    links: &Links<'_>,
    alike: &[&'a KeyedRequest],
) -> Option<[&'a KeyedRequest; 2]> {
    /// A retry follows its first attempt closely. The limit keeps a long series of requests from costing its square.
    const EARLIER_MAX: usize = 50;
    let pairs = alike.iter().enumerate().flat_map(|(place, second)| {
        alike[place.saturating_sub(EARLIER_MAX)..place].iter().map(|first| [*first, *second])
    });
    let possible = pairs
        .filter(|pair| links.relation(*pair) != Relation::Apart && !is_asked_twice(links, pair[1]));
    possible.min_by_key(|pair| {
        (!are_attempts(links, *pair), links.relation(*pair), pair[0].changes(pair[1]).len())
    })
}

/// Whether a client may have repeated the request behind this one without a key. The server then saw two intents, and
/// the rules of its data judge that.
fn is_asked_twice(links: &Links<'_>, request: &KeyedRequest) -> bool {
    let works = links.run.works();
    let owners = works.owners[request.call]
        .known()
        .cloned()
        .unwrap_or_else(|| (0..works.all.len()).collect());
    owners.into_iter().any(|work| {
        let calls = links.attempts(work).iter().map(|call| &links.run.operations[*call]);
        let mut arrived = calls
            .filter(|call| call.delivery.store.is_none() && call.delivery.arrived_ns.is_some());
        arrived.nth(1).is_some_and(|again| !again.expects_redelivery())
    })
}

/// Whether the facts show that two requests are attempts at one intent.
fn are_attempts(links: &Links<'_>, pair: [&KeyedRequest; 2]) -> bool {
    let changes = pair[0].changes(pair[1]);
    // The number of an attempt and a fencing token grow, and a worker's name or process may be any.
    let is_of_attempt = |change: &Change<'_>| match change.values.map(str::parse::<i64>) {
        [Ok(old), Ok(new)] => 0 <= old && old < new,
        _ => !change.name.is_empty(),
    };
    match links.relation(pair) {
        Relation::Same => changes.iter().all(is_of_attempt),
        Relation::Uncertain => changes.is_empty() && !links.run.outcomes[pair[0].call].is_confirmed,
        Relation::Apart => false,
    }
}

/// Whether it is certain that the second request has had an effect too. `None` if its receiver has recognised it by other
/// means, or does not treat the id as a key.
fn has_taken_effect_again(links: &Links<'_>, pair: [&KeyedRequest; 2]) -> Option<bool> {
    let [first, second] = pair;
    let has_new_result = has_new_result(pair);
    match links.repeats_writes(pair) {
        Some(false) if !has_new_result => None,
        Some(_) if links.is_keyed(second) => Some(has_new_result || links.stores_id(second)),
        None if has_new_result => Some(second.id.basis == Basis::Key),
        None if first.response == second.response && has_number(second) => None,
        _ => (second.id.basis == Basis::Key).then_some(false),
    }
}

/// Whether a later write to the receiver names the first request, by its id or its result, and not the second.
fn may_be_taken_back(links: &Links<'_>, [first, second]: [&KeyedRequest; 2]) -> bool {
    let names = |request: &'_ KeyedRequest| -> Vec<String> {
        let results = request.response.iter().flat_map(|response| response.values());
        results
            .filter(|value| has_digit(value) && value.len() >= ID_CHARS_MIN)
            .chain([&request.id.value])
            .cloned()
            .collect()
    };
    let others = names(second);
    let mut own = names(first);
    own.retain(|name| !others.contains(name));
    let site = links.run.operations[first.call].site;
    links.run.operations[first.call..].iter().any(|call| {
        call.is_write()
            && call.site != site
            && call.peer.as_ref().is_some_and(|peer| peer.role == first.receiver.role)
            && own.iter().any(|name| words::contains_whole(&text_of(&call.sent), name))
    })
}
