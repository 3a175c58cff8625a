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
    /// Until a claim whose lookup found no entry is inserted.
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
    /// To the destination: the fence becomes misconfigured.
    Misconfigure,
    /// To the ledger or destination: this operation's record has expired.
    Forget(OperationId),
    /// To the ledger: insert this worker's pending claim.
    Insert(IntentHash, WorkerId),
    /// To a worker: forge a higher epoch, which the destination must reject.
    InventEpoch(ResourceId),
    /// To a worker: this lease may have expired by its own clock.
    LeaseLapsed(ResourceId, Epoch),
    /// To a worker: this job may be stuck at this stage.
    JobTimeout(IntentHash, Stage),
    /// To a worker: this lease should be renewed.
    RenewalDue(ResourceId, Epoch),
    /// To a worker: this lease may be idle.
    LeaseIdle(ResourceId, Epoch),
    /// To the supervisor, from its failure detector: this worker is unresponsive.
    Suspect(WorkerId),
    /// To an agent: start the task with this index.
    Begin(usize),
    /// To an agent: the task with this index timed out after this many requests.
    TaskTimeout(usize, u32),
    /// To a worker: the caller reuses this step's operation id for a changed intent, which the
    /// ledger must detect.
    ReuseId(StepId),
    /// To a worker: the job for this step hangs permanently. The rest of the process continues.
    Hang(StepId),
    /// To a role's host: the clock jumps by one lease term. The role is not notified.
    SetClock {
        /// Whether the clock jumps forward.
        forward: bool,
    },
    /// To a role's host: it crashes or is partitioned permanently.
    Vanish,
}
