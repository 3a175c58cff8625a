//! The attempts of one run, and what each of their requests asks for.

use holdover_wire::ResponseClass;

use crate::history::History;
use crate::operation::{Kind, Operation, Store};
use crate::rows::RowWrite;
use crate::text::Words;
use crate::work::claims::Claim;
use crate::work::messages::{Messages, NamedWords, Target, words};

/// The attempts of one run.
pub(super) struct Attempts<'a> {
    pub(super) history: &'a History,
    pub(super) messages: Messages<'a>,
    pub(super) claims: Vec<Claim>,
}

impl Attempts<'_> {
    pub(super) fn call(&self, index: usize) -> &Operation {
        &self.history.operations[index]
    }

    pub(super) fn attempt_of(&self, step: usize) -> Option<&Claim> {
        self.claims.iter().find(|claim| claim.steps.contains(&step))
    }

    /// The first call of an attempt that writes, and is not refused.
    pub(super) fn first_accepted_write(&self, attempt: &Claim) -> Option<usize> {
        attempt.calls().find(|index| {
            let call = self.call(*index);
            call.writes && call.delivery.served == Some(ResponseClass::Success)
        })
    }

    /// The writes to rows that some steps make, themselves or through the servers that handle them.
    pub(super) fn row_writes_of(&self, steps: &[usize]) -> impl Iterator<Item = &RowWrite> {
        let is_of_steps = move |call: usize| {
            let handlers = &self.history.acts()[call].handlers;
            steps.iter().any(|step| *step == call || handlers.contains(step))
        };
        self.history.row_writes.iter().filter(move |write| write.call.is_some_and(is_of_steps))
    }

    /// The values that some steps write to rows.
    pub(super) fn values_assigned_by(&self, steps: &[usize]) -> NamedWords {
        let calls = self.row_writes_of(steps).filter_map(|write| write.call);
        calls.flat_map(|call| self.messages.assigned_values(call)).collect()
    }

    /// The words that the attempt of a step had received before it.
    pub(super) fn received_words(&self, step: usize) -> Words {
        let calls = self.attempt_of(step).into_iter().flat_map(Claim::calls);
        let earlier = calls.take_while(|call| *call < step);
        earlier.flat_map(|call| self.messages.returned_words(call)).collect()
    }

    /// Whether two steps, each of its own run, make one request, perhaps for different resources.
    ///
    /// A path or key may name its resource in plain words, as `/leases/search` and `/leases/checkout` do. Such a word is
    /// a value if the worker has received it.
    pub(super) fn is_same_request(&self, step: usize, run: &Attempts<'_>, other: usize) -> bool {
        let calls = [self.call(step), run.call(other)];
        if Target::of(calls[0]) == Target::of(calls[1]) {
            return true;
        }
        let roles = calls.map(|call| call.peer.as_ref().map(|peer| &peer.role));
        if roles[0] != roles[1] || calls[0].delivery.store == Some(Store::Sql) {
            return false;
        }
        let [own_words, other_words] = calls.map(|call| -> Words {
            let texts = call.request.iter().flat_map(|request| [&request.text, &request.shape]);
            texts.flat_map(|text| words(&text.replace("{id}", ""))).collect()
        });
        let own_name = &own_words - &other_words;
        let other_name = &other_words - &own_words;
        !own_name.is_empty()
            && !other_name.is_empty()
            && own_name.is_subset(&self.received_words(step))
            && other_name.is_subset(&run.received_words(other))
    }

    /// If a poll has only listed jobs, the first write of its attempt asks for one of them. Returns that step, and those
    /// that repeat it for another job of the list. A repetition for a job that was granted may finish it instead.
    pub(super) fn requests_for_jobs(&self, attempt: &Claim) -> Vec<usize> {
        let poll = self.call(attempt.call);
        if poll.writes || poll.kind == Kind::Push {
            return Vec::new();
        }
        let mut steps = attempt.steps.iter().copied();
        let Some(first) = steps.find(|step| self.call(*step).writes) else { return Vec::new() };
        let listed = self.listed_words(attempt);
        let keys = self.messages.row_keys(attempt.call);
        let uses_keys = !self.messages.sent_by_column(first).is_disjoint(&keys);
        let job_of = |step: usize| {
            if uses_keys {
                &self.messages.sent_by_column(step) & &keys
            } else {
                self.listed_values(step, &listed)
            }
        };
        let mut requests = vec![first];
        let mut known_jobs = vec![job_of(first)];
        for step in steps.filter(|step| self.is_same_request(*step, self, first)) {
            let job = job_of(step);
            if known_jobs.iter().all(|known| each_has_its_own(&job, known)) {
                requests.push(step);
                if self.call(step).delivery.served == Some(ResponseClass::Success) {
                    known_jobs.push(job);
                }
            }
        }
        requests
    }

    /// Whether a step is one of its attempt's [requests for jobs](Self::requests_for_jobs), but not the first.
    pub(super) fn asks_for_next_job(&self, step: usize) -> bool {
        let Some(attempt) = self.attempt_of(step) else { return false };
        self.requests_for_jobs(attempt).iter().skip(1).any(|request| *request == step)
    }

    /// The words that a poll has listed, and those that its attempt looks up about each job before it asks for it.
    pub(super) fn listed_words(&self, attempt: &Claim) -> Words {
        let steps = attempt.steps.iter().copied();
        let lookups: Vec<_> = steps.clone().take_while(|step| !self.call(*step).writes).collect();
        let is_lookup =
            |step: &usize| lookups.iter().any(|first| self.is_same_request(*step, self, *first));
        let calls = steps.filter(is_lookup).chain([attempt.call]);
        calls.flat_map(|call| self.messages.returned_words(call)).collect()
    }

    /// The values of a list that a step sends under other names. A status that it sets may be the number of a job, so
    /// its conditions come first.
    fn listed_values(&self, step: usize, listed: &Words) -> NamedWords {
        let mut values = self.messages.compared_words(step);
        if !values.iter().any(|value| listed.contains(&value.text)) {
            values = self.messages.sent_by_column(step);
        }
        values.retain(|value| listed.contains(&value.text));
        values
    }
}

/// Whether each set has an item that the other lacks.
fn each_has_its_own(first: &NamedWords, second: &NamedWords) -> bool {
    !first.is_subset(second) && !second.is_subset(first)
}
