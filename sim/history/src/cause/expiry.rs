//! A job whose lock has expired under its worker.
//!
//! Queues keep their locks in scripts, columns and timers that no request shows. So an expiry is recognised by its
//! consequence, in any protocol:
//!
//! 1. A worker claims a job.
//! 2. For a while, the queue has nothing for the other workers.
//! 3. Another worker claims the same job.
//! 4. The first worker has not been stopped, and goes on with the job.
//!
//! A job without any lock lacks the second step, and a retry or a crash the fourth. This only explains a failure. It
//! decides no verdict.

use std::collections::BTreeSet;

use super::flow::{Rhythm, Step};
use super::job::Job;
use crate::history::History;
use crate::operation::{Kind, Operation};

/// Two claims that are closer than this have raced.
const LOCK_NS_MIN: u64 = 1_000_000_000;

/// The two claims of one job.
pub struct ExpiredLock {
    /// The claim of the worker that has lost the lock.
    pub first: Operation,
    /// The claim of the worker that has taken over.
    pub second: Operation,
}

impl ExpiredLock {
    /// The first such lock among the jobs that have made these writes, which are indices of operations.
    pub fn behind(run: &History, writes: &[usize]) -> Option<Self> {
        let steps = &run.steps();
        writes.iter().find_map(|&write| {
            let claim = claim_of(steps, write)?;
            let first = &steps[claim];
            let working_ns = working_until_ns(steps, claim, write);
            if run.has_stopped(&first.host.name, [first.at_ns, working_ns]) {
                return None;
            }
            let rival = (0..steps.len()).find(|&rival| {
                let second = &steps[rival];
                second.rhythm == Rhythm::Claim
                    && second.request == first.request
                    && second.host.name != first.host.name
                    && (first.end_ns() + LOCK_NS_MIN..working_ns).contains(&second.end_ns())
                    && was_withheld(steps, first, second)
                    && is_same_job(steps, [claim, rival], write)
            })?;
            Some(Self {
                first: run.operations[claim].clone(),
                second: run.operations[rival].clone(),
            })
        })
    }

    /// The time between the two claims.
    pub fn held_ns(&self) -> u64 {
        self.second.end_ns() - self.first.end_ns()
    }
}

fn claim_of(steps: &[Step<'_>], index: usize) -> Option<usize> {
    if steps[index].parent.is_some() { None } else { Job::around(steps, index).claim }
}

/// The time of the job's step after `write`, such as its acknowledgement, or else of the write itself.
fn working_until_ns(steps: &[Step<'_>], claim: usize, write: usize) -> u64 {
    let next = Job::around(steps, write).after.first().copied();
    let is_own = |next: &usize| {
        steps[*next].rhythm == Rhythm::Occasional && claim_of(steps, *next) == Some(claim)
    };
    steps[next.filter(is_own).unwrap_or(write)].at_ns
}

/// Whether a worker has waited, or polled in vain, between two claims.
fn was_withheld(steps: &[Step<'_>], first: &Step<'_>, second: &Step<'_>) -> bool {
    let is_vain_poll = |poll: &Step<'_>| {
        poll.site == second.site
            && poll.is_idle
            && (first.end_ns()..second.end_ns()).contains(&poll.end_ns())
    };
    second.kind == Kind::Push
        || second.at_ns + LOCK_NS_MIN <= second.end_ns()
        || steps.iter().any(is_vain_poll)
}

/// Whether two claims have returned an id that was enqueued at most once. Small numbers are no ids, so the second job may
/// instead repeat the first one's `write` exactly, if nothing was enqueued twice.
fn is_same_job(steps: &[Step<'_>], [claim, rival]: [usize; 2], write: usize) -> bool {
    let first = &steps[claim];
    let second = &steps[rival];
    let enqueues = || {
        steps.iter().filter(|step| {
            step.peer_name() == first.peer_name()
                && step.host.role != first.host.role
                && step.is_write()
                && step.rhythm == Rhythm::Occasional
                && step.at_ns < second.end_ns()
        })
    };
    let [own_ids, rival_ids] = [first, second].map(|claim| {
        if claim.kind == Kind::Push { (*claim.values).clone() } else { claim.received_values() }
    });
    let is_enqueued_once = |id: &Vec<u8>| {
        let mut sites = BTreeSet::new();
        enqueues().filter(|step| step.values.contains(id)).all(|step| sites.insert(step.site))
    };
    if own_ids.intersection(&rival_ids).any(is_enqueued_once) {
        return true;
    }
    let is_repetition = |index: usize| {
        steps[index].sent == steps[write].sent && claim_of(steps, index) == Some(rival)
    };
    let mut messages = BTreeSet::new();
    own_ids == rival_ids
        && enqueues().all(|step| messages.insert(&step.sent))
        && (0..steps.len()).any(is_repetition)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Link, Script, history};

    fn poll(script: &mut Script, worker: &str) {
        script.wait(10);
        script.sql(worker, "UPDATE jobs", 0);
    }

    /// The workers `slow` and `other` claim the `jobs`, and both send a mail. Returns the seconds for which a lock was held.
    fn expiry_s(jobs: [&'static str; 2], between_claims: fn(&mut Script)) -> Option<u64> {
        let run = history(&[], |script| {
            script.sql("web", &format!("INSERT jobs | {}", jobs[0]), 1);
            script.sql("slow", "UPDATE jobs", 1);
            script.returns(jobs[0]);
            between_claims(script);
            script.wait(20);
            script.sql("other", "UPDATE jobs", 1);
            script.returns(jobs[1]);
            for worker in ["other", "slow"] {
                script.call(worker, "POST /emails {}", Link::Works);
            }
            for worker in ["other", "slow"].repeat(3) {
                poll(script, worker);
            }
        });
        let first_of_slow =
            run.writes.iter().find(|write| &*write.sending.client == "slow")?.call?;
        ExpiredLock::behind(&run, &[first_of_slow]).map(|lock| lock.held_ns() / 1_000_000_000)
    }

    #[test]
    fn a_job_that_is_claimed_again_under_a_live_worker_has_lost_its_lock() {
        assert_eq!(expiry_s(["job-71"; 2], |script| poll(script, "other")), Some(30));
        assert_eq!(expiry_s(["7"; 2], |script| poll(script, "other")), Some(30));
    }

    #[test]
    fn other_causes_of_a_repetition_are_no_expiry() {
        assert_eq!(expiry_s(["job-71", "job-72"], |script| poll(script, "other")), None);
        let unlocked: fn(&mut Script) = |_| {};
        let crashed = |script: &mut Script| {
            script.kill("slow");
            poll(script, "other");
        };
        let enqueued_twice = |script: &mut Script| {
            poll(script, "other");
            script.sql("web", "INSERT jobs | job-71", 1);
        };
        let handed_back = |script: &mut Script| {
            script.call("slow", "POST /emails {}", Link::LosesResponse);
            script.sql("slow", "UPDATE jobs SET state | job-71", 1);
            poll(script, "other");
        };
        for (index, cause) in
            [unlocked, crashed, enqueued_twice, handed_back].into_iter().enumerate()
        {
            assert_eq!(expiry_s(["job-71"; 2], cause), None, "{index}");
        }
    }
}
