//! Identity invariants: one-intent-per-operation, one-operation-per-intent, receipt-binds-intent,
//! claim-before-dispatch and collision-blocks.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::design::guarantee::Guarantee;
use crate::event::{Event, OperationStatus};
use crate::identity::OperationId;
use crate::intent::IntentHash;
use crate::invariant::violation::Violations;
use crate::invariant::{InvariantId, Subject};
use crate::receipt::Receipt;
use crate::resource::{ResourceId, ResourceVersion};
use crate::unordered;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Identity {
    guarantee: Guarantee,
    /// The first intent that each operation id was seen to name.
    names: BTreeMap<OperationId, IntentHash>,
    claimed: BTreeMap<OperationId, IntentHash>,
    #[serde(serialize_with = "unordered::serialize")]
    collided: BTreeSet<OperationId>,
    /// The operation that produced each version.
    versions: BTreeMap<(ResourceId, ResourceVersion), OperationId>,
}

impl Identity {
    pub(super) fn new(guarantee: Guarantee) -> Self {
        Self {
            guarantee,
            names: BTreeMap::new(),
            claimed: BTreeMap::new(),
            collided: BTreeSet::new(),
            versions: BTreeMap::new(),
        }
    }

    pub(super) fn observe(&mut self, event: &Event, found: &mut Violations) {
        match event {
            Event::OperationClaimed { operation_id, intent_hash, .. } => {
                self.name(operation_id, *intent_hash, "claimed", found);
                self.claim(operation_id, *intent_hash, found);
            }
            Event::Dispatched { envelope, resource, .. } => {
                let operation_id = &envelope.operation_id;
                if !self.claimed.contains_key(operation_id) {
                    let subject = Subject {
                        resource: Some(resource.clone()),
                        operations: vec![operation_id.clone()],
                        intents: vec![envelope.intent_hash],
                    };
                    let explanation =
                        format!("{operation_id} was dispatched, but no ledger had claimed it");
                    found.add(InvariantId::ClaimBeforeDispatch, subject, explanation);
                }
                self.name(operation_id, envelope.intent_hash, "dispatched", found);
            }
            Event::IdentityCollision { receipt } => {
                self.collided.insert(receipt.conflicting_operation_id.clone());
            }
            Event::StatusChanged {
                operation_id,
                to: to @ (OperationStatus::Dispatched | OperationStatus::Committed),
                ..
            } if self.collided.contains(operation_id) => {
                let subject =
                    Subject { operations: vec![operation_id.clone()], ..Subject::default() };
                let explanation =
                    format!("{operation_id} was {} despite an identity collision", to.as_str());
                found.add(InvariantId::CollisionBlocks, subject, explanation);
            }
            Event::EffectCommitted { receipt, .. } => {
                let state = (receipt.resource.clone(), receipt.version_after);
                self.versions.insert(state, receipt.operation_id.clone());
                self.name(&receipt.operation_id, receipt.intent_hash, "committed", found);
            }
            Event::EffectReplayed { receipt, .. } => {
                self.name(&receipt.operation_id, receipt.intent_hash, "replayed", found);
            }
            Event::OperationCompleted { operation_id, intent_hash, resource, receipt, .. } => {
                if let Some(receipt) = receipt {
                    self.completed(operation_id, *intent_hash, resource, receipt, found);
                }
                self.name(operation_id, *intent_hash, "completed", found);
            }
            _ => {}
        }
    }

    fn name(
        &mut self,
        operation_id: &OperationId,
        intent_hash: IntentHash,
        how: &str,
        found: &mut Violations,
    ) {
        let first = *self.names.entry(operation_id.clone()).or_insert(intent_hash);
        if first == intent_hash {
            return;
        }
        let subject = Subject {
            resource: None,
            operations: vec![operation_id.clone()],
            intents: vec![first, intent_hash],
        };
        let explanation = format!(
            "{operation_id} was bound to intent {first:?} and then {how} for intent {intent_hash:?}"
        );
        found.add(InvariantId::OneIntentPerOperation, subject, explanation);
    }

    fn claim(
        &mut self,
        operation_id: &OperationId,
        intent_hash: IntentHash,
        found: &mut Violations,
    ) {
        let other = self
            .claimed
            .iter()
            .find(|(id, claimed)| **claimed == intent_hash && *id != operation_id)
            .map(|(id, _)| id.clone());
        self.claimed.insert(operation_id.clone(), intent_hash);
        match other {
            Some(other) if self.guarantee.stable_identity => {
                let explanation = format!(
                    "intent {intent_hash:?} was claimed as {other} and again as {operation_id}"
                );
                let subject = Subject {
                    operations: vec![other, operation_id.clone()],
                    intents: vec![intent_hash],
                    ..Subject::default()
                };
                found.add(InvariantId::OneOperationPerIntent, subject, explanation);
            }
            _ => {}
        }
    }

    fn completed(
        &mut self,
        operation_id: &OperationId,
        intent_hash: IntentHash,
        resource: &ResourceId,
        receipt: &Receipt,
        found: &mut Violations,
    ) {
        let state = (receipt.resource.clone(), receipt.version_after);
        let flaw = if receipt.operation_id != *operation_id {
            format!("belongs to {}", receipt.operation_id)
        } else if receipt.intent_hash != intent_hash {
            format!("is for intent {:?}", receipt.intent_hash)
        } else if receipt.resource != *resource {
            format!("is for resource {}", receipt.resource)
        } else if self.versions.get(&state) != Some(operation_id) {
            format!(
                "names {} at version {}, which the operation had not produced",
                receipt.resource,
                state.1.as_logged()
            )
        } else {
            return;
        };
        let subject = Subject {
            resource: Some(resource.clone()),
            operations: vec![operation_id.clone(), receipt.operation_id.clone()],
            intents: vec![intent_hash, receipt.intent_hash],
        };
        let explanation = format!(
            "{operation_id} was completed for intent {intent_hash:?} on {resource} with a receipt that {flaw}"
        );
        found.add(InvariantId::ReceiptBindsIntent, subject, explanation);
    }
}
