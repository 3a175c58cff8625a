//! The approval-bound invariant.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::design::guarantee::Guarantee;
use crate::event::Event;
use crate::identity::{ApprovalId, OperationId};
use crate::intent::IntentHash;
use crate::invariant::violation::Violations;
use crate::invariant::{InvariantId, Subject};
use crate::unordered;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Approvals {
    guarantee: Guarantee,
    #[serde(serialize_with = "unordered::serialize")]
    granted: BTreeSet<(ApprovalId, IntentHash)>,
    /// The first operation, and its intent, for which each approval was used.
    used: BTreeMap<ApprovalId, (OperationId, IntentHash)>,
}

impl Approvals {
    pub(super) fn new(guarantee: Guarantee) -> Self {
        Self { guarantee, granted: BTreeSet::new(), used: BTreeMap::new() }
    }

    pub(super) fn observe(&mut self, event: &Event, found: &mut Violations) {
        match event {
            Event::ApprovalGranted { approval_id, intent_hash } => {
                self.granted.insert((approval_id.clone(), *intent_hash));
            }
            Event::ApprovalUsed { approval_id, operation_id, intent_hash } => {
                let use_now = (operation_id.clone(), *intent_hash);
                let first = self.used.entry(approval_id.clone()).or_insert(use_now.clone());
                // If an intent may get a second id, one approval covers both.
                let is_first =
                    *first == use_now || first.1 == *intent_hash && !self.guarantee.stable_identity;
                let first = first.0.clone();
                let explanation = if !self.granted.contains(&(approval_id.clone(), *intent_hash)) {
                    format!("{approval_id} was not granted for the intent of {operation_id}")
                } else if !is_first {
                    format!("{approval_id} was used for {first} and again for {operation_id}")
                } else {
                    return;
                };
                let subject = Subject {
                    operations: vec![first, operation_id.clone()],
                    intents: vec![*intent_hash],
                    ..Subject::default()
                };
                found.add(InvariantId::ApprovalBound, subject, explanation);
            }
            _ => {}
        }
    }
}
