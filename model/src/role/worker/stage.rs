//! The stages of a job.

use serde::{Deserialize, Serialize};

use crate::event::OperationStatus;
use crate::identity::AttemptId;

/// The stage of a job, which determines the response that it waits for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Stage {
    /// Waiting for the authority to grant a lease.
    Acquiring,
    /// Waiting for the resource's state.
    Reading,
    /// Waiting for the ledger to look up the intent, if the claim follows the effect.
    LookingUp,
    /// Waiting for the ledger's response to the claim.
    Claiming,
    /// Waiting for the ledger to record the attempt after this one.
    Marking(AttemptId),
    /// Waiting for the authority to confirm the lease.
    Confirming(AttemptId),
    /// Waiting for the destination's response to this attempt.
    InFlight(AttemptId),
    /// Waiting for the outcome of all attempts up to this one.
    Reconciling(AttemptId),
    /// Waiting for the ledger to record this attempt's outcome.
    Settling(AttemptId, OperationStatus),
    /// Waiting for the ledger to close the operation after this attempt.
    Closing(AttemptId),
    /// Hung permanently.
    Stuck,
}
