//! The trail of an operation: the steps from a client's request to it, across services and queues.

use super::flow::{Rhythm, Step};
use super::job::Job;
use crate::operation::HostKind;

/// The most services and queues that are followed.
const HOPS_MAX: usize = 6;

/// Indices of steps in a fault-free run.
#[derive(Default, Debug)]
pub(crate) struct Trail {
    /// The client's request that caused the work, if any did.
    pub(crate) request: Option<usize>,
    /// The claims and writes after that request, in order. The last is the operation itself.
    pub(crate) steps: Vec<usize>,
    /// Each claim among them, with the write that acknowledges its job.
    pub(crate) claims: Vec<(usize, Option<usize>)>,
    /// The reads among those steps.
    pub(crate) reads: Vec<usize>,
    /// The requests that follow the operation in its job.
    pub(crate) sequel: Vec<usize>,
}

impl Trail {
    pub(crate) fn of(steps: &[Step<'_>], last: usize) -> Self {
        let mut trail = Self { sequel: Job::around(steps, last).after, ..Self::default() };
        trail.follow(steps, last, 0);
        if trail.request.is_none() {
            // A job in memory, a queue that was not recognised and a provider leave no link.
            let earlier = steps[..last]
                .iter()
                .enumerate()
                .filter(|(_, step)| step.host.kind == HostKind::Client && step.is_write());
            let likeliest = earlier.max_by_key(|(_, step)| step.shares_value(&steps[last]));
            trail.request = likeliest.map(|(index, _)| index);
        }
        trail
    }

    fn follow(&mut self, steps: &[Step<'_>], index: usize, hops: usize) {
        if hops > 0 && steps[index].host.kind == HostKind::Client {
            self.request = Some(index);
            return;
        }
        if steps[index].webhook.is_some() {
            // Its provider's other events are no part of the same job.
            self.steps.push(index);
            return;
        }
        let job = Job::around(steps, index);
        let parent = steps[index].parent;
        if let Some(cause) = parent.or_else(|| job.enqueue(steps)).filter(|_| hops < HOPS_MAX) {
            self.follow(steps, cause, hops + 1);
        }
        if let Some(claim) = job.claim.filter(|_| parent.is_none()) {
            self.steps.push(claim);
            self.claims.push((claim, job.acknowledgement(steps)));
        }
        for &earlier in job.before.iter().rev() {
            let step = &steps[earlier];
            if step.is_write() && !step.is_idle {
                self.steps.push(earlier);
            } else if step.rhythm != Rhythm::Periodic {
                self.reads.push(earlier);
            }
        }
        self.steps.push(index);
    }
}
