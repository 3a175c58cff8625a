//! The steps of one host that belong to the same piece of work.

use super::flow::{BURST_NS, Rhythm, Step};

/// The steps of the host that are examined on each side of a job's middle.
const EXAMINED_MAX: usize = 200;

/// The requests around one step, each list starting with the nearest. A site occurs once in each.
#[derive(Default)]
pub struct Job {
    /// The earlier requests, back to the claim.
    pub before: Vec<usize>,
    /// The later requests.
    pub after: Vec<usize>,
    /// The request with which a worker received the job.
    pub claim: Option<usize>,
    /// The step that the others surround.
    middle: usize,
}

impl Job {
    /// The job of the step with the index `middle`.
    pub fn around(steps: &[Step<'_>], middle: usize) -> Self {
        let own = &steps[middle];
        let is_nearby = |index: &usize| {
            let step = &steps[*index];
            step.host.name == own.host.name && (own.parent.is_none() || step.parent == own.parent)
        };
        let earlier: Vec<_> = (0..middle).rev().filter(is_nearby).take(EXAMINED_MAX).collect();
        let claims = earlier.iter().copied().filter(|index| {
            steps[*index].rhythm == Rhythm::Claim && steps[*index].end_ns() <= own.at_ns
        });
        let claim = claims.min_by_key(|index| !steps[*index].shares_value(own));
        // The claim may be another process's, so only its values lead to the acknowledgement.
        let is_named = |step: &Step<'_>| {
            step.shares_value(own) || claim.is_some_and(|claim| step.shares_value(&steps[claim]))
        };
        let walk = |indices: &mut dyn Iterator<Item = usize>| {
            let mut members = Vec::<usize>::new();
            let mut last = own;
            for index in indices {
                let step = &steps[index];
                let is_adjacent =
                    step.at_ns.max(last.at_ns) <= step.end_ns().min(last.end_ns()) + BURST_NS;
                // A script's response may not show whether it has claimed a job.
                let may_claim =
                    index < middle && is_adjacent && step.thread == own.thread && step.is_write();
                let is_background = step.rhythm == Rhythm::Periodic
                    && (own.rhythm != Rhythm::Periodic && !may_claim || step.is_idle);
                let is_next_job = step.rhythm == Rhythm::Claim && index > middle;
                let is_linked = is_adjacent || step.thread == own.thread;
                if !is_named(step) && (is_background || is_next_job || !is_linked) {
                    continue;
                }
                last = step;
                let is_new = members.iter().all(|known| steps[*known].site != step.site);
                if step.is_work && is_new {
                    members.push(index);
                }
            }
            members
        };
        let before = walk(&mut earlier.iter().copied().take_while(|index| Some(*index) > claim));
        let after = walk(&mut (middle + 1..steps.len()).filter(is_nearby).take(EXAMINED_MAX));
        Self { before, after, claim, middle }
    }

    /// The last write that names the claimed job, or the claim's table or key, or else goes to its host.
    pub fn acknowledgement(&self, steps: &[Step<'_>]) -> Option<usize> {
        let claim = &steps[self.claim?];
        let to_queue = |index: &usize| {
            steps[*index].is_write() && steps[*index].peer_name() == claim.peer_name()
        };
        self.after.iter().copied().filter(to_queue).max_by_key(|index| {
            steps[*index].shares_value(claim) || steps[*index].shares_target(claim)
        })
    }

    /// The write of another role that put the claimed job into its queue.
    ///
    /// A claim may be only a signal, after which the worker fetches the job. A script has no known target, so the
    /// ids in the job's other steps are then the only link. They outweigh a shared key prefix, which a producer's
    /// start-up has too.
    pub fn enqueue(&self, steps: &[Step<'_>]) -> Option<usize> {
        let claim = &steps[self.claim?];
        let earlier = steps.iter().enumerate().take_while(|(_, step)| step.at_ns < claim.end_ns());
        // A blocking read returns as soon as the job arrives, though perhaps without naming it.
        let wakes = |step: &Step<'_>| {
            claim.at_ns + BURST_NS < step.at_ns && claim.end_ns() <= step.at_ns + BURST_NS
        };
        let members = || self.before.iter().chain(&self.after).chain([&self.middle]);
        let names_job = |step: &Step<'_>| {
            let is_script = step.request.as_ref().is_some_and(|request| request.target.is_empty());
            (is_script || step.shares_target(claim))
                && members().any(|member| step.shares_value(&steps[*member]))
        };
        let writes = earlier.filter(|(_, step)| {
            step.peer_name() == claim.peer_name()
                && step.sender_role() != claim.sender_role()
                && step.is_write()
                && (step.shares_value(claim)
                    || step.shares_target(claim)
                    || wakes(step)
                    || names_job(step))
        });
        let likeness = |step: &Step<'_>| step.values.intersection(&claim.values).count();
        writes
            .max_by_key(|(_, step)| (likeness(step), wakes(step) || names_job(step)))
            .map(|(index, _)| index)
    }
}
