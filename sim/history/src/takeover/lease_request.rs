//! Tells a request for a lease from the same statement when it ends a job.
//!
//! `UPDATE jobs SET state = ?` may do both. A late request for a lease ends the old attempt if it is granted, but a late
//! finish is a part of it. The fault-free run shows how a job usually ends, and not how it ends after an error. A call
//! therefore asks for the lease only if it also sends all that every request for it sends.

use super::attempts::Attempts;
use crate::comparison::is_generated;
use crate::text::{Words, has_digit};
use crate::work::claims::Claim;
use crate::work::messages::{NamedWords, Value};

/// The values that mark a call as a request for one kind of lease.
#[derive(Clone, Debug)]
pub(super) struct LeaseRequest {
    /// What every request sends, such as `state = busy`, and the columns that it fills.
    common_values: NamedWords,
    /// What only the end of a fault-free job sends, such as `state = done`.
    pub(super) final_values: NamedWords,
}

impl LeaseRequest {
    /// Learns it from the call `lease` of a fault-free attempt.
    pub(super) fn of(usual: &Attempts<'_>, attempt: &Claim, lease: usize) -> Self {
        let mut requests = usual.requests_for_jobs(attempt);
        // If the requests tell the listed jobs apart, any other number of the list may be a state.
        let has_known_jobs = requests.len() > 1 && requests.contains(&lease);
        let mut common_values = lasting_values(usual, lease);
        if has_known_jobs {
            for request in &requests {
                common_values = &common_values & &lasting_values(usual, *request);
            }
        } else {
            let received = usual.received_words(lease);
            common_values.retain(|value| !received.contains(&value.text));
        }
        // Among a service's numbers are the lengths of messages, which agree by chance.
        if usual.call(lease).delivery.store.is_none() {
            common_values.retain(|value| !has_digit(&value.text));
        }
        requests.push(lease);
        let sent = |step: &usize| usual.messages.sent_by_column(*step);
        let requested: NamedWords = requests.iter().flat_map(sent).collect();
        let calls = attempt.calls().skip(usize::from(has_known_jobs));
        Self { common_values, final_values: &own_values(usual, calls, lease) - &requested }
    }

    /// Keeps only what a successor's claim sends too. A version or an epoch is the same in all first attempts.
    pub(super) fn shared_with(mut self, run: &Attempts<'_>, claim: usize) -> Self {
        self.common_values = &self.common_values & &lasting_values(run, claim);
        self
    }

    /// Whether a call asks for the lease, given that it has the lease's statement.
    pub(super) fn is_made_by(&self, run: &Attempts<'_>, call: usize) -> bool {
        let values = lasting_values(run, call);
        values.is_superset(&self.common_values) && values.is_disjoint(&self.final_values)
    }
}

/// The values of a call that another may send again, and the columns that it fills.
fn lasting_values(run: &Attempts<'_>, call: usize) -> NamedWords {
    let mut values = run.messages.sent_by_column(call);
    values.retain(|value| !is_generated(&value.text));
    values.extend(run.messages.filled_columns(call));
    values
}

/// The values that the repetitions of `lease` among `calls` send of their own accord. A renewal usually has no new one,
/// because it sends only a time and what the attempt has sent or received before.
fn own_values(
    usual: &Attempts<'_>,
    calls: impl Iterator<Item = usize>,
    lease: usize,
) -> NamedWords {
    let mut received = Words::new();
    let mut values = NamedWords::new();
    for call in calls {
        if usual.is_same_request(call, usual, lease) {
            // A word that it has received may name a further resource to lease.
            let is_own =
                |value: &Value| !received.contains(&value.text) && !is_generated(&value.text);
            values.extend(usual.messages.sent_by_column(call).into_iter().filter(is_own));
        }
        received.extend(usual.messages.returned_words(call));
    }
    values
}
