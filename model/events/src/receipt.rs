//! Evidence of one effect, and evidence of a collision.

use serde::{Deserialize, Serialize};

use crate::identity::{AttemptId, OperationId};
use crate::intent::{IntentHash, PayloadHash};
use crate::lease::Holder;
use crate::resource::{ResourceId, ResourceVersion};

/// The evidence of one committed effect, written together with it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Receipt {
    /// The operation whose effect this is.
    pub operation_id: OperationId,
    /// The intent whose effect this is.
    pub intent_hash: IntentHash,
    /// The attempt that committed.
    pub attempt_id: AttemptId,
    /// The changed resource.
    pub resource: ResourceId,
    /// The worker and epoch of the write.
    pub holder: Holder,
    /// The state that was replaced.
    pub version_before: ResourceVersion,
    /// The state that replaced it.
    pub version_after: ResourceVersion,
    /// The hash of the written data.
    pub payload_hash: PayloadHash,
}

impl Receipt {
    /// Returns `true` if this receipt matches both the operation id *and* the intent.
    ///
    /// After an id collision, checking the id alone would accept another operation's receipt.
    pub fn binds(&self, operation_id: &OperationId, intent_hash: IntentHash) -> bool {
        self.operation_id == *operation_id && self.intent_hash == intent_hash
    }
}

/// Evidence that one operation id was claimed for two intents.
///
/// Neither is dispatched until an operator intervenes, because lookups, retries and receipts can no
/// longer trust the id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct CollisionReceipt {
    /// The id that names two intents.
    pub conflicting_operation_id: OperationId,
    /// The intent that held the id.
    pub first_intent_hash: IntentHash,
    /// The intent that came with the same id.
    pub second_intent_hash: IntentHash,
    /// The first intent's resource.
    pub first_target: ResourceId,
    /// The second intent's resource.
    pub second_target: ResourceId,
    /// Whether both write paths are blocked.
    pub dispatch_blocked: bool,
    /// The required follow-up.
    pub decision: CollisionDecision,
}

/// The required follow-up to a collision.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CollisionDecision {
    /// An operator must review both effects.
    HumanReviewRequired,
}
