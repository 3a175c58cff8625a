//! Signals (timers and injected faults) and their delays.

use serde::{Deserialize, Serialize};

use crate::identity::{AttemptId, OperationId, StepId, WorkerId};
use crate::intent::IntentHash;
use crate::lease::Epoch;
use crate::resource::ResourceId;
use crate::role::worker::Stage;

/// A symbolic delay. The driver chooses its duration.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Delay {
    /// Until a lease's term is over, by the authority's clock.
    LeaseTerm,
    /// Until a lease should be renewed: well within its term.
    Renewal,
    /// Until an unanswered request is resent.
    Resend,
    /// Until a dispatched mutation counts as unanswered.
    AttemptTimeout,
    /// Until a refused acquisition is retried, or another worker's attempt is polled.
    Poll,
    /// Until an agent retries with another worker.
    AgentTimeout,
    /// Until an unused lease is released.
    Idle,
    /// Until an admitted mutation commits.
    Effect,
    /// Until a look-up that found nothing is followed by its insertion.
    Insertion,
}

/// A role's input other than a message: a timer or an external stimulus.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Signal {
    /// To the authority: the term of this lease may be over.
    LeaseDeadline(ResourceId, Epoch),
    /// To the authority: resend an unconfirmed fence update.
    FenceResend(ResourceId, Epoch),
    /// To the authority: revoke the current lease.
    Revoke(ResourceId),
    /// To the authority: the nth restore from backup has happened. The count survives restores.
    Restored(u32),
    /// To the destination: commit this attempt's mutation.
    Effect(OperationId, AttemptId),
    /// To the destination: a third party has deleted and recreated this resource.
    Recreate(ResourceId),
    /// To the destination: your fence is misconfigured from now on.
    Misconfigure,
    /// To the ledger or destination: this operation's record has expired.
    Forget(OperationId),
    /// To the ledger: insert what a look-up by this worker has not found.
    Insert(IntentHash, WorkerId),
    /// To a worker: forge a higher epoch, which the destination must reject.
    InventEpoch(ResourceId),
    /// To a worker: by its own clock, the term of this lease is over.
    LeaseLapsed(ResourceId, Epoch),
    /// To a worker: this job may be stuck at this stage.
    JobTimeout(IntentHash, Stage),
    /// To a worker: this lease should be renewed.
    RenewalDue(ResourceId, Epoch),
    /// To a worker: this lease may be idle.
    LeaseIdle(ResourceId, Epoch),
    /// To the supervisor, from its failure detector: this worker does not answer.
    Suspect(WorkerId),
    /// To an agent: begin with the n-th of its tasks.
    Begin(usize),
    /// To an agent: the n-th task, after so many requests, may need another.
    TaskTimeout(usize, u32),
    /// To a worker: the caller reuses this step's operation id for a changed intent, which the
    /// ledger must detect.
    ReuseId(StepId),
    /// To a worker: the code that works on this step hangs, and never comes back. The rest of the
    /// process lives on.
    Hang(StepId),
    /// To a role's host: the clock jumps by one lease term. The role is not notified.
    SetClock {
        /// Forward, or back.
        forward: bool,
    },
    /// To a role's host: it crashes or is partitioned permanently.
    Vanish,
}
