//! Tells a request for a lease from the same statement when it ends a job.
//!
//! `UPDATE jobs SET state = ?` may do both. A late request for a lease ends the old attempt if it is granted, but a late
//! finish is a part of it. A fault-free run does not show how a job ends after an error, so a call must look like a
//! claim to count as one: it assigns and sends what claims do, and the work of a job follows it. Neither sign is
//! enough for the stalled job. A call that puts it back may send the words of its claim, and a retry or a log entry
//! may follow an error.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::ResponseClass;

use super::attempts::Attempts;
use crate::comparison::is_generated;
use crate::text::{Words, has_digit};
use crate::work::claims::Claim;
use crate::work::messages::{NamedWords, Target, Value};

/// What marks a call as a request for one kind of lease. Its indices are those of the fault-free run.
#[derive(Clone, Debug)]
pub(super) struct LeaseRequest {
    lease: usize,
    /// What every request sends, such as `state = busy`, and the columns that it fills.
    common_values: NamedWords,
    /// A request assigns one value of each set. A successor may set `state = retrying` instead of `state = busy`.
    assignments: Vec<NamedWords>,
    /// What the first claim assigns where the successor's has another value, such as the number of its worker.
    pub(super) personal_values: NamedWords,
    final_values: NamedWords,
    /// One call of each kind that starts the work of a job, and that never follows the end of one.
    first_steps: BTreeMap<Target, usize>,
    /// Whether the fault-free run also ends jobs with the statement.
    ends_jobs: bool,
    /// Whether one of `first_steps` follows each claim.
    always_starts_work: bool,
}

impl LeaseRequest {
    /// Learns it from the call `lease` of a fault-free attempt, and from the claim of its successor in `run`. A version
    /// or an epoch is the same in all first attempts, so only the successor shows that it varies.
    pub(super) fn of(
        usual: &Attempts<'_>,
        attempt: &Claim,
        lease: usize,
        run: &Attempts<'_>,
        second_claim: usize,
    ) -> Self {
        let first_values = common_values(usual, attempt, lease);
        let first_assigned = &usual.messages.assigned_values(lease) & &first_values;
        let second_assigned = run.messages.assigned_values(second_claim);
        let is_repeated = run.is_same_request(second_claim, usual, lease);
        let mut personal_values = &first_assigned - &second_assigned;
        personal_values.retain(|value| {
            is_repeated && second_assigned.iter().any(|other| other.has_name_of(value))
        });
        let mut request = Self {
            lease,
            common_values: &first_values & &lasting_values(run, second_claim),
            assignments: assignments(&first_assigned, &second_assigned),
            personal_values,
            final_values: final_values(usual, attempt, lease),
            first_steps: BTreeMap::new(),
            ends_jobs: false,
            always_starts_work: true,
        };
        // Another worker may put its own name in its claims.
        let accepted = usual.claims.iter().flat_map(Claim::calls).filter(|call| {
            usual.call(*call).host.name == usual.call(lease).host.name
                && usual.call(*call).delivery.served == Some(ResponseClass::Success)
                && usual.is_same_request(*call, usual, lease)
        });
        let (claims, endings): (Vec<_>, Vec<_>) = accepted.partition(|call| {
            request.has_values_of_claim(usual, *call) && !request.sends_final_value(usual, *call)
        });
        let target_of = |call: usize| Target::of(usual.call(call));
        let lookups = attempt.calls().take_while(|call| !usual.call(*call).writes);
        let after_endings = endings.iter().flat_map(|call| request.sequel(usual, usual, *call));
        let outside_work: BTreeSet<_> = lookups.chain(after_endings).map(target_of).collect();
        request.ends_jobs = !endings.is_empty();
        for claim in claims {
            let mut steps = request.sequel(usual, usual, claim).into_iter();
            match steps.find(|step| !outside_work.contains(&target_of(*step))) {
                Some(step) => {
                    request.first_steps.insert(target_of(step), step);
                }
                None => request.always_starts_work = false,
            }
        }
        request
    }

    /// Whether a call of `run` asks for the lease.
    pub(super) fn is_made_by(&self, usual: &Attempts<'_>, run: &Attempts<'_>, call: usize) -> bool {
        if !run.is_same_request(call, usual, self.lease) || self.sends_final_value(run, call) {
            return false;
        }
        let is_first_step = |step: usize| {
            self.first_steps.values().any(|first| run.is_same_request(step, usual, *first))
        };
        let starts_work = self.sequel(usual, run, call).into_iter().any(is_first_step);
        // The worker has not had that job yet, so one sign is enough.
        if run.asks_for_next_job(call) {
            return starts_work || self.has_values_of_claim(run, call);
        }
        if self.ends_jobs {
            return self.has_values_of_claim(run, call)
                && (starts_work || !self.always_starts_work);
        }
        // A number that no column gets may be the duration of the lease.
        let may_differ = |value: &Value| starts_work && has_digit(&value.text);
        self.assigns_as_claim(run, call)
            && self.common_values.difference(&lasting_values(run, call)).all(may_differ)
    }

    fn has_values_of_claim(&self, run: &Attempts<'_>, call: usize) -> bool {
        self.assigns_as_claim(run, call)
            && lasting_values(run, call).is_superset(&self.common_values)
    }

    fn assigns_as_claim(&self, run: &Attempts<'_>, call: usize) -> bool {
        let assigned = run.messages.assigned_values(call);
        self.assignments.iter().all(|choices| !choices.is_disjoint(&assigned))
    }

    fn sends_final_value(&self, run: &Attempts<'_>, call: usize) -> bool {
        !run.messages.sent_by_column(call).is_disjoint(&self.final_values)
    }

    /// The steps that follow a call in its attempt, until that repeats the statement of the lease.
    fn sequel(&self, usual: &Attempts<'_>, run: &Attempts<'_>, call: usize) -> Vec<usize> {
        let steps = run.attempt_of(call).into_iter().flat_map(|attempt| &attempt.steps);
        let later = steps.copied().filter(|step| *step > call);
        later.take_while(|step| !run.is_same_request(*step, usual, self.lease)).collect()
    }
}

/// For each value that a first claim assigns, the values that a further claim may assign instead. A number that differs
/// in the second claim, such as a version, may have any value.
fn assignments(first: &NamedWords, second: &NamedWords) -> Vec<NamedWords> {
    let choices = first.iter().filter_map(|value| {
        if second.contains(value) {
            return Some(NamedWords::from([value.clone()]));
        }
        let others = second.difference(first).filter(|other| other.has_name_of(value));
        (!has_digit(&value.text)).then(|| others.chain([value]).cloned().collect())
    });
    choices.collect()
}

/// The [lasting values](lasting_values) that an attempt sends for a lease, whichever job it asks for.
fn common_values(usual: &Attempts<'_>, attempt: &Claim, lease: usize) -> NamedWords {
    let requests = usual.requests_for_jobs(attempt);
    let mut values = lasting_values(usual, lease);
    if tell_jobs_apart(&requests, lease) {
        for request in requests {
            values = &values & &lasting_values(usual, request);
        }
    } else {
        let received = usual.received_words(lease);
        values.retain(|value| !received.contains(&value.text));
    }
    // Among a service's numbers are the lengths of messages, which agree by chance.
    if usual.call(lease).delivery.store.is_none() {
        values.retain(|value| !has_digit(&value.text));
    }
    values
}

/// The values, such as `state = done`, with which an attempt repeats the request of its lease to end a job. A renewal
/// usually has none, because it sends only a time and what the attempt has sent or received before.
pub(super) fn final_values(usual: &Attempts<'_>, attempt: &Claim, lease: usize) -> NamedWords {
    let requests = usual.requests_for_jobs(attempt);
    let sent = |step: &usize| usual.messages.sent_by_column(*step);
    let requested: NamedWords = requests.iter().chain([&lease]).flat_map(sent).collect();
    let mut received = Words::new();
    let mut values = NamedWords::new();
    for call in attempt.calls().skip(usize::from(tell_jobs_apart(&requests, lease))) {
        if usual.is_same_request(call, usual, lease) {
            // A word that it has received may name a further resource to lease.
            let is_own =
                |value: &Value| !received.contains(&value.text) && !is_generated(&value.text);
            values.extend(sent(&call).into_iter().filter(is_own));
        }
        received.extend(usual.messages.returned_words(call));
    }
    &values - &requested
}

/// Whether the lease is one of several requests for listed jobs. Any other number of the list may then be a state.
fn tell_jobs_apart(requests: &[usize], lease: usize) -> bool {
    requests.len() > 1 && requests.contains(&lease)
}

/// The values of a call that another may send again, and the columns that it fills.
fn lasting_values(run: &Attempts<'_>, call: usize) -> NamedWords {
    let mut values = &run.messages.sent_by_column(call) | &run.messages.assigned_values(call);
    values.retain(|value| !is_generated(&value.text));
    values.extend(run.messages.filled_columns(call));
    values
}
