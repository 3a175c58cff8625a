//! The jobs that a poll has only listed.
//!
//! Its attempt asks for them one by one. A successor must get one that the stalled attempt has already asked for.
//! A grant may differ from the fault-free one, as by a count of attempts, so a request also counts as granted if a write
//! follows it before the next request does.

use super::attempts::Attempts;
use super::jobs::{Jobs, Stall};
use crate::work::claims::Claim;
use crate::work::messages::NamedWords;

/// The list of a stalled attempt.
pub(super) struct ListedJobs {
    /// Its latest request for a job, which the fault-free run has granted.
    request: usize,
    /// The words of the list that only the requests up to the stall have, the stalled step included.
    held: NamedWords,
}

impl ListedJobs {
    /// `None` unless the attempt works on one job of a list at the stall, and would ask for another later.
    pub(super) fn at(jobs: &Jobs<'_>, stall: Stall) -> Option<Self> {
        let usual = &jobs.usual;
        let attempt = jobs.attempt(stall);
        let requests = usual.requests_for_jobs(attempt);
        let is_request = |step: usize| requests.contains(&step);
        let (earlier, later) =
            requests.split_at(requests.partition_point(|step| *step <= stall.step));
        let request = *earlier.last()?;
        if later.is_empty() || !writes_after(usual, attempt, request, is_request) {
            return None;
        }
        let [earlier_words, later_words] = [earlier, later].map(|requests| -> NamedWords {
            requests.iter().flat_map(|step| usual.messages.sent_by_column(*step)).collect()
        });
        let listed = usual.listed_words(attempt);
        let mut held = &earlier_words - &later_words;
        held.retain(|word| listed.contains(&word.text));
        (!held.is_empty()).then_some(Self { request, held })
    }

    /// Removes from a later attempt the jobs that it asks for before it gets a held one. Returns `None` if it asks for
    /// some, but gets no held one.
    pub(super) fn held_part(
        &self,
        jobs: &Jobs<'_>,
        run: &Attempts<'_>,
        attempt: &Claim,
    ) -> Option<Claim> {
        let is_request = |step: usize| run.is_same_request(step, &jobs.usual, self.request);
        let takes_over = |step: usize| {
            let call = run.call(step);
            let is_granted = if is_request(step) {
                jobs.is_granted(run, step, self.request)
                    || writes_after(run, attempt, step, is_request)
            } else {
                // No fault-free run shows a write that only recovers jobs.
                call.writes && !call.is_idle && jobs.habits.of(call).is_none()
            };
            is_granted && !run.messages.sent_by_column(step).is_disjoint(&self.held)
        };
        let mut part = attempt.clone();
        if let Some(first) = attempt.steps.iter().position(|step| is_request(*step)) {
            let takeover = attempt.steps.iter().position(|step| takes_over(*step))?;
            part.steps.drain(first.min(takeover)..takeover);
        }
        Some(part)
    }
}

/// Whether an attempt writes between one request for a job and the next.
fn writes_after(
    run: &Attempts<'_>,
    attempt: &Claim,
    request: usize,
    is_request: impl Fn(usize) -> bool,
) -> bool {
    let later = attempt.steps.iter().copied().filter(|step| *step > request);
    later.take_while(|step| !is_request(*step)).any(|step| run.call(step).is_write())
}
