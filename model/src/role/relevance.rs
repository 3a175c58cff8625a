//! Predicates that let a driver drop outdated signals.
//!
//! A signal is outdated only if the role would ignore it now and rearms it whenever it becomes
//! relevant again. Dropping it therefore never changes behaviour.

use crate::event::OperationStatus;
use crate::identity::{AttemptId, OperationId};
use crate::intent::IntentHash;
use crate::lease::Epoch;
use crate::resource::ResourceId;
use crate::role::agent::Agent;
use crate::role::authority::{Authority, Phase, Tenure};
use crate::role::co_located::CoLocated;
use crate::role::destination::Destination;
use crate::role::ledger::Ledger;
use crate::role::supervisor::Supervisor;
use crate::role::worker::{Stage, Worker};
use crate::role::{Role, Signal};

/// A role that can identify its outdated signals.
pub trait Relevance: Role {
    /// Returns whether an armed signal would have no effect, whenever it fired. The default is
    /// `false`.
    fn is_out_of_date(&self, _signal: &Signal) -> bool {
        false
    }
}

impl Relevance for Worker {
    fn is_out_of_date(&self, signal: &Signal) -> bool {
        match signal {
            // Entering a stage arms its timeout, so one for another stage is never needed.
            Signal::JobTimeout(key, stage) => {
                self.jobs.get(key).is_none_or(|job| job.stage != *stage)
            }
            // Adopting a lease arms the renewal, and so does forgetting one whose renewal
            // continues.
            Signal::RenewalDue(resource, epoch) => {
                !self.holds(resource, *epoch) && self.forgotten.get(resource) != Some(epoch)
            }
            Signal::LeaseLapsed(resource, epoch) | Signal::LeaseIdle(resource, epoch) => {
                !self.holds(resource, *epoch)
            }
            _ => true,
        }
    }
}

impl Worker {
    fn holds(&self, resource: &ResourceId, epoch: Epoch) -> bool {
        self.holdings.get(resource).is_some_and(|holding| holding.lease.epoch == epoch)
    }
}

impl Relevance for Authority {
    fn is_out_of_date(&self, signal: &Signal) -> bool {
        match signal {
            // A lease enters these phases by a grant, which arms its deadline.
            Signal::LeaseDeadline(resource, epoch) => !matches!(
                self.tenure(resource).phase,
                Phase::Installing(lease) | Phase::Held(lease) if lease.epoch == *epoch
            ),
            // Pushing a fence arms the resend.
            Signal::FenceResend(resource, epoch) => match self.tenure(resource).phase {
                Phase::Installing(lease) | Phase::Ending(lease, ..) => lease.epoch != *epoch,
                Phase::Voiding => false,
                Phase::Free | Phase::Held(_) => true,
            },
            _ => true,
        }
    }
}

impl Relevance for Agent {
    fn is_out_of_date(&self, signal: &Signal) -> bool {
        match signal {
            Signal::Begin(index) => self.begun[*index].is_some() || self.progress[*index].is_some(),
            // Each read or call arms its own timeout.
            Signal::TaskTimeout(index, requests) => match &self.progress[*index] {
                None => *requests != 0,
                Some(progress) => progress.outcome.is_some() || progress.requests != *requests,
            },
            _ => true,
        }
    }
}

impl Relevance for Supervisor {}

impl Relevance for Ledger {}

impl Relevance for Destination {
    fn is_out_of_date(&self, signal: &Signal) -> bool {
        match signal {
            // Admitting a mutation arms it.
            Signal::Effect(operation_id, attempt_id) => !self.is_inside(operation_id, *attempt_id),
            _ => true,
        }
    }
}

impl Relevance for CoLocated {
    fn is_out_of_date(&self, signal: &Signal) -> bool {
        self.authority.is_out_of_date(signal) && self.destination.is_out_of_date(signal)
    }
}

// The remaining queries serve the checker's reductions. No role's behaviour depends on them.

/// An outcome that the destination reports.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fate {
    /// The outcome of one attempt. A worker accepts it only while that attempt is in flight.
    OfTry(AttemptId),
    /// The outcome of all attempts up to this one. A worker accepts it only while reconciling them.
    UpTo(AttemptId),
}

/// The worker state outside a job that one of the job's steps reads or writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reach {
    /// The step touches only the job.
    Job,
    /// The job loses its lease, so no later job can use it.
    LosesLease,
    /// The job looks for a lease that the worker holds.
    SeeksLease,
    /// The job ends, and releases the lease if no other job needs it.
    Ends,
}

impl Worker {
    /// Returns whether the worker has a job for this intent.
    pub fn has_job(&self, key: IntentHash) -> bool {
        self.jobs.contains_key(&key)
    }

    /// Returns whether the worker has no jobs and no leases.
    pub(crate) fn is_unoccupied(&self) -> bool {
        self.jobs.is_empty() && self.holdings.is_empty()
    }

    /// Returns the number of jobs.
    pub fn jobs(&self) -> usize {
        self.jobs.len()
    }

    /// Returns whether any job is waiting for a lease.
    pub(crate) fn awaits_lease(&self) -> bool {
        self.jobs.values().any(|job| job.stage == Stage::Acquiring)
    }

    /// Returns whether this job is waiting for a response from the ledger.
    pub(crate) fn awaits_ledger(&self, key: IntentHash) -> bool {
        use Stage::{Claiming, Closing, LookingUp, Marking, Settling};
        let stage = self.jobs.get(&key).map(|job| job.stage);
        matches!(stage, Some(LookingUp | Claiming | Marking(_) | Closing(_) | Settling(..)))
    }

    /// Classifies the step of job `key` from `self` to `after`. Returns `None` if the job did not
    /// change.
    pub fn reach(&self, after: &Self, key: IntentHash) -> Option<Reach> {
        let before = self.jobs.get(&key)?;
        let Some(job) = after.jobs.get(&key) else { return Some(Reach::Ends) };
        let leaves = matches!(job.stage, Stage::Marking(_) | Stage::Acquiring);
        match (&before.holder, &job.holder) {
            _ if job == before => None,
            (Some(_), None) => Some(Reach::LosesLease),
            (None, _) if leaves => Some(Reach::SeeksLease),
            _ => Some(Reach::Job),
        }
    }

    /// Returns whether this job has seen that its expected version is gone.
    pub(crate) fn finds_state_gone(&self, key: IntentHash) -> bool {
        self.jobs.get(&key).is_some_and(|job| job.is_state_gone)
    }

    /// Returns whether every other job has a lease.
    pub(crate) fn others_have_leases(&self, key: IntentHash) -> bool {
        self.jobs.iter().all(|(other, job)| *other == key || job.holder.is_some())
    }

    /// Returns the outcome that this job is waiting for.
    pub(crate) fn awaited_fate(&self, key: IntentHash) -> Option<Fate> {
        match self.jobs.get(&key)?.stage {
            Stage::Confirming(attempt) | Stage::InFlight(attempt) => Some(Fate::OfTry(attempt)),
            Stage::Reconciling(attempt) => Some(Fate::UpTo(attempt)),
            Stage::Acquiring
            | Stage::Reading
            | Stage::LookingUp
            | Stage::Claiming
            | Stage::Marking(_)
            | Stage::Closing(_)
            | Stage::Settling(..)
            | Stage::Stuck => None,
        }
    }
}

impl Ledger {
    /// Returns whether the entry for this intent is final.
    pub fn has_closed(&self, key: IntentHash) -> bool {
        self.entries().any(|(_, entry)| {
            entry.intent.hash() == key
                && (entry.is_closed
                    || matches!(
                        entry.status,
                        OperationStatus::Committed
                            | OperationStatus::Blocked
                            | OperationStatus::NeverSent
                    ))
        })
    }

    /// Returns the first attempt whose outcome can matter to a worker that reads the ledger from
    /// now on.
    ///
    /// The result is `None` if no outcome can matter, and `AttemptId(0)` if the intent has no
    /// operation.
    pub fn first_open_attempt(&self, key: IntentHash, attempts_max: u32) -> Option<AttemptId> {
        let entry = self.entries().map(|(_, entry)| entry).find(|e| e.intent.hash() == key);
        let Some(entry) = entry else { return Some(AttemptId(0)) };
        match entry.status {
            OperationStatus::Committed | OperationStatus::Blocked | OperationStatus::NeverSent => {
                None
            }
            OperationStatus::FailedBeforeEffect
                if entry.is_closed || entry.attempt_id.0 >= attempts_max =>
            {
                None
            }
            OperationStatus::Prepared | OperationStatus::FailedBeforeEffect => {
                Some(entry.attempt_id.next())
            }
            OperationStatus::Dispatched | OperationStatus::Unknown => Some(entry.attempt_id),
        }
    }
}

impl Destination {
    /// Returns whether a mutation for this intent is pending.
    pub fn has_inside(&self, key: IntentHash) -> bool {
        self.inside_intents().any(|inside| inside == key)
    }

    /// Returns whether this operation has committed.
    pub fn has_effect(&self, operation_id: &OperationId) -> bool {
        self.remembered(operation_id).is_some_and(|trace| trace.receipt.is_some())
    }

    /// Returns whether this attempt can no longer commit.
    pub fn has_closed(&self, operation_id: &OperationId, attempt_id: AttemptId) -> bool {
        self.remembered(operation_id).is_some_and(|trace| trace.closed >= attempt_id)
    }
}

impl Authority {
    /// Returns the epoch of the current lease, unless it is ending, and the highest epoch issued.
    pub fn epochs(&self, resource: &ResourceId) -> (Option<Epoch>, Epoch) {
        let Tenure { phase, last_epoch, .. } = self.tenure(resource);
        match phase {
            Phase::Installing(lease) | Phase::Held(lease) => (Some(lease.epoch), last_epoch),
            Phase::Free | Phase::Ending(..) | Phase::Voiding => (None, last_epoch),
        }
    }

    /// Returns whether a grant to this worker is waiting for the fence to be installed.
    pub(crate) fn is_installing_for(&self, worker: &str) -> bool {
        self.tenures.values().any(|tenure| {
            matches!(&tenure.phase, Phase::Installing(lease) if lease.worker.as_str() == worker)
        })
    }

    /// Returns whether a fence acknowledgement can no longer have an effect.
    pub(crate) fn has_done_with(&self, resource: &ResourceId, epoch: Epoch, sealed: bool) -> bool {
        let Tenure { phase, last_epoch, .. } = self.tenure(resource);
        let is_awaited = match phase {
            Phase::Installing(lease) => lease.epoch <= epoch,
            // A held lease can still end, and would then await its seal.
            Phase::Held(lease) | Phase::Ending(lease, ..) => (lease.epoch, true) <= (epoch, sealed),
            Phase::Voiding => true,
            Phase::Free => false,
        };
        !is_awaited && epoch <= last_epoch
    }
}

impl Agent {
    /// Returns whether every task has recorded its intent.
    pub fn has_asked(&self) -> bool {
        self.progress.iter().all(Option::is_some)
    }

    /// Returns whether the agent has a response for this intent.
    pub fn has_answer(&self, key: IntentHash) -> bool {
        self.progress
            .iter()
            .flatten()
            .any(|progress| progress.intent.hash() == key && progress.outcome.is_some())
    }
}
