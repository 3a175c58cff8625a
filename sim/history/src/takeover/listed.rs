//! The jobs that a poll has only listed.
//!
//! Its attempt asks for them one by one. It holds those that it has asked for, and whoever takes another replaces nobody.

use super::jobs::{Jobs, Stall};
use super::succession::Rivals;
use crate::work::claims::Claim;
use crate::work::messages::NamedWords;

/// The list of a stalled attempt.
pub(super) struct ListedJobs {
    /// The write that has asked for its first job, in the fault-free run.
    request: usize,
    /// The words that only the jobs have which it has asked for.
    held: NamedWords,
    /// Those of the jobs that it has yet to ask for.
    free: NamedWords,
}

impl ListedJobs {
    /// `None` unless the list has both kinds of job at the stall.
    pub(super) fn at(jobs: &Jobs<'_>, stall: Stall) -> Option<Self> {
        if !jobs.has_write_after_request(stall) {
            return None;
        }
        let usual = &jobs.usual;
        let steps = jobs.attempt(stall).steps.iter().copied();
        let request = steps.clone().find(|step| usual.call(*step).writes)?;
        let requests = steps.filter(|step| *step == request || usual.asks_for_next_job(*step));
        let mut earlier = NamedWords::new();
        let mut later = NamedWords::new();
        for step in requests {
            let side = if step <= stall.step { &mut earlier } else { &mut later };
            side.extend(usual.messages.passed_on(stall.claim, step));
        }
        let held = &earlier - &later;
        let free = &later - &earlier;
        (!held.is_empty() && !free.is_empty()).then_some(Self { request, held, free })
    }

    /// A later attempt without its work on the list before it is granted a held job. `None` if it asks and gets none.
    pub(super) fn held_part(&self, rivals: &Rivals<'_>, attempt: &Claim) -> Option<Claim> {
        let run = rivals.run;
        let writes_for = |step: usize, jobs: &NamedWords| {
            run.call(step).writes && !run.messages.sent_by_column(step).is_disjoint(jobs)
        };
        let is_granted = |step: usize| {
            if run.is_same_request(step, &rivals.jobs.usual, self.request) {
                rivals.is_granted(step, self.request)
            } else {
                !run.call(step).is_idle
            }
        };
        let asks = |step: &usize| writes_for(*step, &self.held) || writes_for(*step, &self.free);
        let takes_over = |step: &usize| writes_for(*step, &self.held) && is_granted(*step);
        let mut part = attempt.clone();
        if let Some(first) = attempt.steps.iter().position(asks) {
            part.steps.drain(first..attempt.steps.iter().position(takes_over)?);
        }
        Some(part)
    }
}
