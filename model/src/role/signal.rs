//! Signals (timers and injected faults) and their delays.

use serde::{Deserialize, Serialize};

use crate::identity::{AttemptId, OperationId, StepId, WorkerId};
use crate::intent::IntentHash;
use crate::lease::Epoch;
use crate::resource::ResourceId;
use crate::role::worker::Stage;

/// How long to wait: the driver knows the durations, the model only what they are for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Delay {
    /// Until a lease's term is over, by the authority's clock.
    LeaseTerm,
    /// Until a lease should be renewed: well within its term.
    Renewal,
    /// Until an unanswered question is asked again.
    Resend,
    /// Until a dispatched mutation counts as unanswered.
    AttemptTimeout,
    /// Until a refused acquisition is tried again, or somebody is asked about another one's
    /// try.
    Poll,
    /// Until an agent asks again, elsewhere.
    AgentTimeout,
    /// Until a lease that nobody uses is given back.
    Idle,
    /// Until a mutation that was let in has its effect.
    Effect,
    /// Until a look-up that found nothing is followed by its insertion.
    Insertion,
}

/// What reaches a role beside messages: its own timers, and stimuli from outside.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Signal {
    /// To the authority: the term of this lease may be over.
    LeaseDeadline(ResourceId, Epoch),
    /// To the authority: the destination may not have heard.
    FenceResend(ResourceId, Epoch),
    /// To the authority: take this lease back, whoever holds it.
    Revoke(ResourceId),
    /// To the authority: you were restored from a backup, for the so-many-th time. The count
    /// is kept where no restore can reach it.
    Restored(u32),
    /// To the destination: let the mutation of this try have its effect.
    Effect(OperationId, AttemptId),
    /// To the destination: somebody has deleted this resource and made it anew.
    Recreate(ResourceId),
    /// To the destination: your fence is misconfigured from now on.
    Misconfigure,
    /// To ledger and destination: this operation is older than what is remembered.
    Forget(OperationId),
    /// To the ledger: insert what a look-up by this worker has not found.
    Insert(IntentHash, WorkerId),
    /// To a worker: claim a higher epoch than the one that you were given. No worker should;
    /// a destination has to see through it.
    InventEpoch(ResourceId),
    /// To a worker: by its own clock, the term of this lease is over.
    LeaseLapsed(ResourceId, Epoch),
    /// To a worker: this job may be stuck at this stage.
    JobTimeout(IntentHash, Stage),
    /// To a worker: this lease should be renewed.
    RenewalDue(ResourceId, Epoch),
    /// To a worker: nobody may need this lease any more.
    LeaseIdle(ResourceId, Epoch),
    /// To the supervisor, from its failure detector: this worker does not answer.
    Suspect(WorkerId),
    /// To an agent: begin with the n-th of its tasks.
    Begin(usize),
    /// To an agent: the n-th task, after so many requests, may need another.
    TaskTimeout(usize, u32),
    /// To a worker: whoever called you for this step claims the operation's id again, for an intent
    /// that was changed since. No caller should; the ledger has to see through it.
    ReuseId(StepId),
    /// To a worker: the code that works on this step hangs, and never comes back. The rest of the
    /// process lives on.
    Hang(StepId),
    /// To the machine that a role runs on: its clock is set by one lease term, forward or back. The
    /// role itself hears nothing of it.
    SetClock {
        /// Forward, or back.
        forward: bool,
    },
    /// To the machine that a role runs on: it is gone for good, or cut off from everybody.
    Vanish,
}
