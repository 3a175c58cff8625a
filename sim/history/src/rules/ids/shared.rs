//! Finds the two intents that servers have sent to another with one id.
//!
//! Two attempts at one intent may differ, as in the number of the attempt, and two intents may be equal. So the payloads
//! alone decide nothing. The model of work says whose each request is, and fault-free runs show which payloads are
//! intents of their own. A shared id can mislead that model, so a conflict between the two is a doubt.

use holdover_standin::words;

use super::links::{Answer, Links, UsualIds};
use super::request::{Basis, Change, KeyedRequest};
use super::{IdBreach, IdViolation, one_per_route};
use crate::operation::HostKind;
use crate::rules::Doubt;
use crate::text::{Words, group, has_digit, text_of, words_of};
use crate::work::{ID_CHARS_MIN, Relation};

/// The fault-free runs that a judgement may need. Each may cost a run.
pub(crate) trait Usual {
    /// Those of the whole workload.
    fn runs(&self) -> &[Links<'_>];

    /// The one with only the requests that the run has certainly carried out.
    fn least(&self) -> Option<&Links<'_>>;
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Intents {
    One,
    PerhapsTwo,
    Two,
}

/// Whether a server has received two ids from servers, which could have been equal.
pub(crate) fn applies(links: &Links<'_>) -> bool {
    let candidates =
        links.sent_by(HostKind::Server).filter(|request| request.id.basis != Basis::Other);
    group(candidates, |request| (&request.receiver.role, &request.id.name)).values().any(|all| {
        all.iter().any(|request| request.id.value != all[0].id.value)
            && all
                .iter()
                .find(|request| request.is_accepted())
                .is_some_and(|request| links.is_keyed(request))
    })
}

pub(crate) fn violations(links: &Links<'_>, usual: &dyn Usual) -> Vec<IdViolation> {
    let mut reused_by_clients = links.reuses(HostKind::Client);
    reused_by_clients.retain(|[first, second]| {
        first.id.basis != Basis::Other
            && first.account == second.account
            && !first.changes(second).is_empty()
    });
    let judge = |pair: [&KeyedRequest; 2]| {
        let [first, second] = pair;
        // A gateway only passes on its client's mistake.
        let is_forwarded = |[own, _]: &[&KeyedRequest; 2]| {
            let id = &own.id.value;
            first.id.value == *id
                || id.len() >= ID_CHARS_MIN && words::contains_whole(&first.id.value, id)
        };
        if reused_by_clients.iter().any(is_forwarded)
            || first.id.basis == Basis::Other && !is_usually_unique(pair, usual)
        {
            return None;
        }
        let answer = links.answer(pair);
        let is_harmful = is_harmful(pair, answer)?;
        let intents = intents(links, pair, usual);
        let is_reference = || first.id.basis != Basis::Key && links.has_issued_id(first);
        let is_far_fetched = intents == Intents::PerhapsTwo
            && (first.id.basis == Basis::Other || !is_harmful && first.site != second.site);
        if intents == Intents::One || is_far_fetched || is_reference() {
            return None;
        }
        let is_certain = is_harmful && intents == Intents::Two;
        Some(IdViolation::new(IdBreach::Shared(answer), pair, is_certain, Doubt::SharedId))
    };
    one_per_route(links.reuses(HostKind::Server).into_iter().filter_map(judge).collect())
}

/// Whether each fault-free run has several requests like these, and each has an id of its own.
fn is_usually_unique([first, second]: [&KeyedRequest; 2], usual: &dyn Usual) -> bool {
    let is_unique = |run: &Links<'_>| {
        let count = run.distinct(first).len();
        count > 1 && count == run.accepted_like(first).count()
    };
    first.site == second.site && !usual.runs().is_empty() && usual.runs().iter().all(is_unique)
}

/// Whether it is certain that the receiver cannot tell two intents with this id apart. `None` if it can, or if the value
/// is no key to it.
fn is_harmful([first, second]: [&KeyedRequest; 2], answer: Answer) -> Option<bool> {
    let shares_scope = first.shares_scope(second);
    match (first.id.basis, answer) {
        (_, Answer::FirstResult) => Some(true),
        // It may keep the ids of each tenant apart, by a field of the payload.
        (Basis::Key, Answer::OwnResult) => shares_scope.then_some(false),
        (Basis::Key, _) if shares_scope => Some(true),
        (Basis::Key, Answer::SameResponse | Answer::Unclear | Answer::Refused) => Some(false),
        (Basis::Operation, Answer::SameResponse | Answer::Refused) => {
            (shares_scope && !first.id.is_header).then_some(false)
        }
        _ => None,
    }
}

fn intents(links: &Links<'_>, pair: [&KeyedRequest; 2], usual: &dyn Usual) -> Intents {
    let [first, second] = pair;
    let changes = first.changes(second);
    let are_clients_values = changes.iter().any(|change| is_of_two_requests(links, change));
    let differs = are_clients_values || changes.iter().any(Change::is_steady);
    let usual_ids =
        || usual.runs().iter().map(|run| run.usual_ids(pair)).max().unwrap_or(UsualIds::Unknown);
    let perhaps = |is_possible| if is_possible { Intents::PerhapsTwo } else { Intents::One };
    match links.relation(pair) {
        Relation::Same => perhaps(differs && usual_ids() != UsualIds::Unknown),
        Relation::Uncertain if differs && usual_ids() == UsualIds::Separate => Intents::Two,
        Relation::Uncertain if are_clients_values => Intents::Two,
        // If no intent lacks an id of its own, these are two attempts.
        Relation::Uncertain => perhaps(
            differs && usual_ids() == UsualIds::Shared
                || usual.least().is_none_or(|least| {
                    links.distinct(second).len() < least.distinct(second).len()
                }),
        ),
        Relation::Apart if usual_ids() == UsualIds::Separate => Intents::Two,
        Relation::Apart => of_two_requests(links, pair, differs),
    }
}

/// Two requests of clients may rightly ask for one operation, as when a user pays one order twice.
fn of_two_requests(links: &Links<'_>, pair: [&KeyedRequest; 2], differs: bool) -> Intents {
    let two_if = |is_certain| if is_certain { Intents::Two } else { Intents::PerhapsTwo };
    let [Some((first_call, first)), Some((second_call, second))] =
        pair.map(|request| links.cause(request))
    else {
        return two_if(differs);
    };
    let [first_key, second_key] = [first_call, second_call].map(|call| {
        let key = links
            .requests
            .iter()
            .find(|request| request.call == call && request.id.basis == Basis::Key);
        key.map(|request| (&request.id.value, &request.account))
    });
    let are_equal =
        first.host.name == second.host.name && text_of(&first.sent) == text_of(&second.sent);
    let common: Words = &words_of(&first.sent) & &words_of(&second.sent);
    let mut numbers = words::tokens(&pair[0].id.value).filter(|word| has_digit(word)).peekable();
    let is_named_by_both = numbers.peek().is_some() && numbers.all(|word| common.contains(word));
    if first_key.is_some() && first_key == second_key || is_named_by_both && (are_equal || !differs)
    {
        return Intents::One;
    }
    two_if(differs && !are_equal)
}

/// Whether the two values come from different requests of clients.
fn is_of_two_requests(links: &Links<'_>, change: &Change<'_>) -> bool {
    let [olds, news] = change.values.map(|value| -> Vec<_> {
        let has_value = |tokens: &Words| {
            value.len() >= ID_CHARS_MIN
                && words::tokens(value).next().is_some()
                && words::tokens(value).all(|word| tokens.contains(word))
        };
        links
            .run
            .requests
            .iter()
            .filter(|request| has_value(&request.tokens))
            .map(|request| request.call)
            .collect()
    });
    !olds.is_empty() && !news.is_empty() && olds.iter().all(|call| !news.contains(call))
}
