//! The identity that travels with an operation on every hop.

use serde::{Deserialize, Serialize};

use crate::identity::{ApprovalId, AttemptId, CallId, OperationId, RunId};
use crate::intent::IntentHash;

/// The identifiers that accompany a payload from the agent to the destination.
///
/// The operation id is stable across retries, while the attempt id changes. A trace therefore shows
/// several attempts, but the destination sees one operation.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Envelope {
    /// The identity that the ledger gave to the intent.
    pub operation_id: OperationId,
    /// The hash of the operation's intent.
    pub intent_hash: IntentHash,
    /// The attempt number.
    pub attempt_id: AttemptId,
    /// The requesting run.
    pub run_id: RunId,
    /// The requesting tool call.
    pub call_id: CallId,
    /// The approval that authorizes the effect.
    pub approval_id: ApprovalId,
}
