//! Links the requests of clients to the writes that they cause.
//!
//! A client's request has an intent: its tool or route, and its arguments. Its *dispatches* are the attempts that have
//! those arguments. The id of a dispatch is its idempotency key, the id in its receipts, or the client's own if a server
//! has stored that.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::rc::Rc;

use holdover_history::{HostKind, Operation};
use holdover_standin::words::contains_whole;

use super::attempt::{Attempt, Purpose, Submission};
use super::runs::Trial;
use crate::wire::ResponseClass;

/// A shorter argument occurs in a generated id by chance.
pub(super) const ID_BYTES_MIN: usize = 6;

pub(super) struct Dispatch<'a> {
    pub(super) attempt: &'a Attempt,
    pub(super) cause: &'a Submission,
    pub(super) id: Option<&'a str>,
}

/// The dispatches of one run.
pub(super) struct View<'a> {
    pub(super) trial: &'a Rc<Trial>,
    pub(super) dispatches: Vec<Dispatch<'a>>,
}

pub(super) fn mentions(call: &Operation, text: &str) -> bool {
    let data = call.sent.concat();
    let sent = String::from_utf8_lossy(&data);
    // A binary protocol may put a printable length before a value.
    if text.len() < ID_BYTES_MIN { contains_whole(&sent, text) } else { sent.contains(text) }
}

pub(super) fn is_stored_write(call: &Operation) -> bool {
    call.host.kind == HostKind::Server
        && call.is_write()
        && call.delivery.store.is_some()
        && !call.is_idle
}

fn overlap(one: &RangeInclusive<u64>, other: &RangeInclusive<u64>) -> bool {
    one.start() <= other.end() && other.start() <= one.end()
}

impl<'a> View<'a> {
    pub(super) fn of(trial: &'a Rc<Trial>) -> Self {
        let dispatch = |attempt: &'a Attempt| {
            let sent_ns = trial.operation(attempt.call).at_ns;
            let earlier =
                trial.submissions.iter().filter(|one| trial.operation(one.call).at_ns <= sent_ns);
            let likeness = |request: &&Submission| {
                let has_id = attempt.id.is_some() && request.payload.id == attempt.id;
                let values = request.payload.values();
                let shared = values.iter().filter(|value| attempt.values.contains(**value)).count();
                let got_id = attempt.id.as_ref().is_some_and(|id| {
                    request.response.entries().any(|(_, value)| stands_for(value, id))
                });
                (shared, has_id, request.payload.tool.is_some(), got_id)
            };
            let cause = earlier.max_by_key(likeness)?;
            let (shared, has_id, ..) = likeness(&cause);
            let is_pending = trial.operation(cause.call).end_ns() >= sent_ns;
            // No request causes a heartbeat.
            if shared == 0 && !has_id && !is_pending && attempt.id.is_none() {
                return None;
            }
            let is_stored = |id: &&str| {
                trial
                    .history
                    .operations
                    .iter()
                    .any(|call| is_stored_write(call) && mentions(call, id))
            };
            let id =
                attempt.id.as_deref().or_else(|| cause.payload.id.as_deref().filter(is_stored));
            Some(Dispatch { attempt, cause, id })
        };
        let attempts =
            trial.attempts.iter().filter(|attempt| attempt.purpose != Purpose::Announcement);
        Self { trial, dispatches: attempts.filter_map(dispatch).collect() }
    }

    pub(super) fn of_intent(&self, request: &'a Submission) -> impl Iterator<Item = &Dispatch<'a>> {
        self.dispatches.iter().filter(|one| one.cause.payload.has_intent_of(&request.payload))
    }

    pub(super) fn ids(&self, request: &'a Submission) -> BTreeSet<&'a str> {
        self.of_intent(request).filter_map(|dispatch| dispatch.id).collect()
    }

    /// The time from a request to its response or, if a job does its work, to its first dispatch.
    fn span_ns(&self, request: &'a Submission) -> RangeInclusive<u64> {
        let call = self.trial.operation(request.call);
        let dispatched_ns = self.of_intent(request).next().map_or(0, |first| first.attempt.at_ns);
        call.at_ns..=call.end_ns().max(dispatched_ns)
    }

    /// Each request whose intent is dispatched, with each later one.
    pub(super) fn pairs(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        self.all_pairs().filter(|[first, _]| self.is_dispatched(first))
    }

    /// Each request with each later one.
    pub(super) fn all_pairs(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        let all = &self.trial.submissions;
        all.iter()
            .enumerate()
            .flat_map(|(index, first)| all[index + 1..].iter().map(move |later| [first, later]))
    }

    pub(super) fn has_succeeded(&self, request: &Submission) -> bool {
        let call = self.trial.operation(request.call);
        let text: String =
            String::from_utf8_lossy(&call.returned.concat()).split_whitespace().collect();
        call.delivery
            .reply
            .as_ref()
            .is_some_and(|reply| !matches!(reply.class, ResponseClass::Error(_)))
            && !["\"isError\":true", "\"error\":{"].iter().any(|sign| text.contains(sign))
    }

    pub(super) fn is_dispatched(&self, request: &'a Submission) -> bool {
        self.of_intent(request).next().is_some()
    }

    pub(super) fn are_concurrent(&self, [first, later]: [&'a Submission; 2]) -> bool {
        overlap(&self.span_ns(first), &self.span_ns(later))
    }

    /// The id with which two requests were both acknowledged, in the same field, although only one was dispatched.
    /// The other has then passed for its retry.
    pub(super) fn shared_acknowledgement(
        &self,
        [first, later]: [&'a Submission; 2],
    ) -> Option<&'a str> {
        let [kept, lost] = if self.is_dispatched(first) { [first, later] } else { [later, first] };
        if self.is_dispatched(lost) || !self.has_succeeded(lost) {
            return None;
        }
        let shared = kept
            .response
            .entries()
            .filter(|entry| lost.response.entries().any(|other| other == *entry));
        let values: Vec<_> = shared.map(|(_, value)| value).collect();
        // A request may ask about an operation, or cancel it.
        let asks = |text: &str| mentions(self.trial.operation(lost.call), text);
        self.ids(kept).into_iter().find(|id| {
            !asks(id) && values.iter().any(|value| stands_for(value, id) && !asks(value))
        })
    }
}

/// Whether a value of a response is an id, a link with it, or the id without its prefix.
fn stands_for(value: &str, id: &str) -> bool {
    let [short, long] = if value.len() < id.len() { [value, id] } else { [id, value] };
    short.len() >= ID_BYTES_MIN && short.contains(char::is_numeric) && contains_whole(long, short)
}
