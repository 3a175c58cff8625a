//! The stages of a job.

use serde::{Deserialize, Serialize};

use crate::event::OperationStatus;
use crate::identity::AttemptId;

/// What a job is waiting for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub enum Stage {
    /// The authority, to say that the worker is ready.
    Acquiring,
    /// The destination, to say which state the resource is in.
    Reading,
    /// The ledger, to say whether the intent is known, where a claim follows its effect.
    LookingUp,
    /// The ledger, to say which operation this is.
    Claiming,
    /// The ledger, to record that the try after this one is about to leave.
    Marking(AttemptId),
    /// The authority, to say whether the lease is still current.
    Confirming(AttemptId),
    /// The destination, to say what became of this try.
    InFlight(AttemptId),
    /// The destination, to say what became of the operation up to this try.
    Reconciling(AttemptId),
    /// The ledger, to record what became of this try.
    Settling(AttemptId, OperationStatus),
    /// The ledger, to record that nothing leaves after this try.
    Closing(AttemptId),
    /// Nothing that will ever come: the code that does the work hangs.
    Stuck,
}
