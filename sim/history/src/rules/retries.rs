//! The user tries again: which writes holdover sends once more, and what became of them.
//!
//! A test stops at its first error, but a user does not. So each write that a client saw fail is sent again after recovery,
//! unless the client has repeated or superseded it. The run must then end as a reference does that has the request once, or
//! twice in sequence. For example, a debit lands, its credit does not, and the retry debits again. No reference has that.
//!
//! [The same request](super::copies) is carried out only once. Only HTTP/1 requests are sent again, and no webhook,
//! because its provider does that.

use holdover_standin::words;
use holdover_wire::http1::{Message, Reader};
use holdover_wire::{Change, ResponseClass};

use super::data;
use super::finishes;
use super::reply::Reply;
use super::rows::annotation::has_amount;
use super::rows::bookkeeping::differences;
use crate::alignment::Alignment;
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::{HostKind, Operation, Store};
use crate::outside::{OutsideWrite, effects, landed};
use crate::rows::{RowDifference, TableDifference};
use crate::text::{Words, request_line, response_status, words_of};

/// The indices of the writes to send again, in order. `whole` is a reference with the whole workload.
pub(crate) fn failed_writes(run: &History, whole: &History, baseline: &Baseline) -> Vec<usize> {
    let alignment = Alignment::of(run, whole, baseline);
    // A test may expect its request to be refused.
    let failed = alignment.failed().filter(|(usual, _)| whole.outcomes[*usual].is_confirmed);
    let mut calls: Vec<_> = failed.map(|(_, own)| own).collect();
    calls.retain(|index| {
        let call = &run.operations[*index];
        call.webhook.is_none()
            && call.goes_to(HostKind::Server)
            && is_whole_request(call)
            && is_due_to_fault(run, call)
            && !is_repeated(run, *index)
            && !is_superseded(run, *index)
    });
    calls.sort_unstable();
    calls
}

/// Whether any client has seen a write fail. This needs no reference.
pub(crate) fn has_failed_write(run: &History) -> bool {
    run.requests.iter().any(|request| !request.is_copy && !run.outcomes[request.call].is_confirmed)
}

/// A client that loses its connection may not send the rest of its body.
fn is_whole_request(call: &Operation) -> bool {
    let mut reader = Reader::default();
    let data = call.sent.concat();
    let mut rest = &data[..];
    while !rest.is_empty() {
        reader.read(&mut rest, Message::Request);
    }
    request_line(&call.sent).is_some() && reader.is_between_messages()
}

/// Any other refusal follows from an earlier failure, as a 404 does after a creation has failed.
fn is_due_to_fault(run: &History, call: &Operation) -> bool {
    call.delivery.reply.is_none() || is_transient(call) || run.has_failed_call_during(call)
}

/// Whether a request has no response, or one that invites another attempt.
fn is_transient(call: &Operation) -> bool {
    response_status(&call.returned).is_none_or(|status| matches!(status, 408 | 429 | 500..))
}

pub(crate) fn is_conflict(call: &Operation) -> bool {
    matches!(response_status(&call.returned), Some(409 | 423))
}

fn is_repeated(run: &History, index: usize) -> bool {
    let own = run.requests.iter().find(|request| request.call == index);
    own.is_none_or(|own| {
        run.requests.iter().any(|other| {
            other.call != index
                && other.repeats(own)
                && (other.call > index || !run.outcomes[other.call].is_confirmed)
        })
    })
}

/// Whether the client has gone on to replace the same object, so that a retry would undo that.
fn is_superseded(run: &History, index: usize) -> bool {
    let call = &run.operations[index];
    let Some((method, path)) = request_line(&call.sent) else { return false };
    let later = run.requests.iter().filter(|other| other.call > index);
    let applied = later.filter(|other| run.outcomes[other.call].is_applied);
    applied.filter_map(|other| request_line(&run.operations[other.call].sent)).any(
        |(other_method, other_path)| {
            other_path == path && method != "POST" && matches!(other_method, "PUT" | "PATCH")
        },
    )
}

/// The indices of the clients' own attempts at the requests that were sent again.
pub(crate) fn first_attempts(run: &History) -> Vec<usize> {
    let own = run.requests.iter().filter(|request| !request.is_copy).map(|request| request.call);
    let failed = own.filter(|call| !run.outcomes[*call].is_confirmed);
    failed.filter(|call| latest(run, &[&run.operations[*call]]).is_some()).collect()
}

/// The latest retry of each of these requests, if each has one.
pub fn latest<'a>(run: &'a History, requests: &[&Operation]) -> Option<Vec<&'a Operation>> {
    let retry_of = |request: &&Operation| {
        let mut retries = run.retries.iter().map(|index| &run.operations[*index]);
        retries.rfind(|retry| retry.sent == request.sent)
    };
    requests.iter().map(retry_of).collect()
}

/// Whether a retry has failed without changing anything, so that the user may try yet again. A server may first have to
/// replace a dead connection. Unless it `is_patient`, the user takes a conflict for final.
pub(crate) fn is_worth_repeating(run: &History, retry: &Operation, is_patient: bool) -> bool {
    let mut row_writes = run.row_writes.iter().map(|write| write.at_ns);
    let mut effects = effects(&run.writes).map(|effect| effect.at_ns);
    let is_own = |at_ns| is_during(retry, at_ns);
    (is_transient(retry) || is_patient && is_conflict(retry))
        && !row_writes.any(is_own)
        && !effects.any(is_own)
        && !run.handling(retry).into_iter().any(changes_other_store)
}

/// Whether a retry has got a conflict, and no stand-in has received an effect meanwhile.
pub(crate) fn is_conflict_without_effect(run: &History, retry: &Operation) -> bool {
    is_conflict(retry) && !effects(&run.writes).any(|effect| is_during(retry, effect.at_ns))
}

fn is_during(call: &Operation, at_ns: u64) -> bool {
    at_ns >= call.at_ns && call.answered_ns.is_none_or(|end| at_ns <= end)
}

/// Whether a store without rows has carried out a write, other than that of a lock or a cache.
fn changes_other_store(call: &Operation) -> bool {
    call.delivery.store == Some(Store::Other)
        && call.delivery.served == Some(ResponseClass::Success)
        && call.is_write()
        && !call.fills_cache()
}

/// What the servers have answered to a retry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    Accepted,
    /// It is the refusal that a reference gives to a duplicate.
    AlreadyDone,
    /// It is another conflict, as with a request that counts as still in progress.
    Conflict,
    /// An error, a redirect to a page that no reference has, or a denial such as `{"paid": false}`.
    Refused,
    /// There is none, or the request's credentials have expired.
    Unusable,
}

impl Answer {
    /// Whether it tells the client that the request's work is done.
    pub(crate) fn owes_work(self, counts_once: bool) -> bool {
        self == Self::Accepted || self == Self::AlreadyDone && counts_once
    }

    /// `first` is the request in a reference, `duplicate` its copy after the workload, and `late` its only sending then.
    pub fn of(
        retry: &Operation,
        first: &Operation,
        [duplicate, late]: [Option<&Operation>; 2],
    ) -> Self {
        let sent = words_of(&retry.sent);
        let reply = |call: &Operation| Reply::of(call, &sent);
        let Some(own) = reply(retry) else { return Self::Unusable };
        let is_like = |call: &Operation| reply(call).is_some_and(|usual| own.says_the_same(&usual));
        let is_as_duplicate =
            duplicate.and_then(reply).is_some_and(|usual| usual.status == own.status);
        // A test may have logged out since, but a request may also use up its own token.
        let uses_up_token =
            is_as_duplicate && late.and_then(reply).is_some_and(|usual| usual.is_accepted());
        if matches!(own.status, 401 | 403 | 419) && !uses_up_token {
            Self::Unusable
        } else if own.is_accepted() {
            let goes_elsewhere = own.is_redirect() && !is_like(first);
            let denies = goes_elsewhere || reply(first).is_some_and(|usual| own.denies(&usual));
            if denies && !duplicate.is_some_and(is_like) { Self::Refused } else { Self::Accepted }
        } else if is_as_duplicate {
            Self::AlreadyDone
        } else if is_conflict(retry) {
            Self::Conflict
        } else {
            Self::Refused
        }
    }
}

/// Whether a run has the rows, the effects and the objects of a reference.
pub(crate) fn ends_as(run: &History, reference: &History, baseline: &Baseline) -> bool {
    has_same_effects(run, reference, baseline)
        && differing_tables(run, reference, baseline).is_empty()
}

pub(crate) fn has_same_effects(run: &History, reference: &History, baseline: &Baseline) -> bool {
    let [own, usual] = [run, reference].map(|history| landed(&history.writes));
    let mut steady = baseline.effects.routes.iter().filter(|(_, class)| class.is_stable);
    steady.all(|(route, _)| own.get(route) == usual.get(route))
        && finishes::missing(run, reference, baseline).is_empty()
        && data::differences(run, &[reference], baseline, &|_| false).is_empty()
}

/// The tables that differ in more than bookkeeping. Rows that were not read do not differ.
pub(crate) fn differing_tables(
    run: &History,
    reference: &History,
    baseline: &Baseline,
) -> Vec<TableDifference> {
    differences(run, reference, &baseline.layout).unwrap_or_default()
}

/// Whether nothing of a request's work is done. `least` lacks the request, and `once` has it. Rows that an attempt has only
/// added are no work, unless they are a finished part of it.
pub(crate) fn has_done_nothing(
    run: &History,
    [least, once]: [&History; 2],
    baseline: &Baseline,
) -> bool {
    let unfinished = differing_tables(run, once, baseline);
    let is_rest = |table: &TableDifference| {
        let is_unfinished = unfinished.iter().any(|other| other.id() == table.id());
        table.rows.iter().all(|row| row.usual.is_none() && (is_unfinished || !row.has_content()))
    };
    has_same_effects(run, least, baseline)
        && differing_tables(run, least, baseline).iter().all(is_rest)
}

/// Whether a failed attempt has only added these rows, and no read of the workload shows them.
///
/// Reads are not sent again. One counts as showing a row if its response has a value that the row has from a client. A
/// second copy of a finished row is no mere rest if it has an amount, is a parent, or its request `counts_once`.
pub(crate) fn is_unseen_rest(
    table: &TableDifference,
    run: &History,
    baseline: &Baseline,
    counts_once: bool,
) -> bool {
    let mut shown = Words::new();
    for usual in baseline.runs.iter().take(1) {
        let responses = usual.reads.iter().map(|read| &usual.operations[read.call].returned);
        shown.extend(responses.flat_map(|response| words_of(response)));
    }
    let shown = &shown & &run.sent_words();
    let is_parent = run.tables.iter().flatten().flat_map(|other| &other.columns).any(|column| {
        column.parent.as_ref().is_some_and(|name| crate::rows::names_table(name, &table.path))
    });
    let is_unseen = |row: &RowDifference| {
        let mut tokens = row.values.iter().flatten().flat_map(|value| words::tokens(value));
        row.usual.is_none()
            && !tokens.any(|word| shown.contains(word))
            && !(row.is_copy && (counts_once || is_parent || has_amount(row, run)))
    };
    table.rows.iter().all(is_unseen)
}

/// What the first attempts had done by the time of the retries.
pub struct FirstAttempt {
    /// The effects that a reference without the requests lacks.
    pub effects: Vec<OutsideWrite>,
    /// The labels of the writes to stores that it lacks.
    pub writes: Vec<String>,
}

impl FirstAttempt {
    /// `least` is a reference without the requests.
    pub fn of(run: &History, least: &History) -> Self {
        let retry_ns = run.retries.first().map_or(u64::MAX, |index| run.operations[*index].at_ns);
        let effects_before = effects(&run.writes).filter(|effect| effect.at_ns < retry_ns);
        let usual_routes = effects(&least.writes).map(OutsideWrite::route);
        let effects = crate::text::surplus(effects_before, usual_routes, |effect| effect.route());
        let is_direct = |write: &&crate::rows::RowWrite| write.access.change != Change::Read;
        let writes_before = run.row_writes.iter().filter(|write| write.at_ns < retry_ns);
        let usual_labels = least.row_writes.iter().map(|write| &write.label);
        let writes = crate::text::surplus(writes_before.filter(is_direct), usual_labels, |write| {
            &write.label
        });
        let mut writes: Vec<_> = writes.into_iter().map(|write| write.label.clone()).collect();
        let [own, usual] = [run, least].map(|history| {
            let requests = history.requests.iter().filter(|request| !request.is_copy);
            let calls =
                requests.flat_map(|request| history.handling(&history.operations[request.call]));
            calls.filter(|call| {
                call.delivery.store == Some(Store::Other)
                    && call.writes
                    && call.answered_ns.is_some()
            })
        });
        let others = crate::text::surplus(own, usual.map(Operation::label), |call| call.label());
        writes.extend(others.into_iter().map(|call| call.label().into()));
        writes.dedup();
        Self { effects: effects.into_iter().cloned().collect(), writes }
    }
}
