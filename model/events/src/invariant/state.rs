//! Resource state invariants: no-lost-update, rejection-leaves-no-trace and no-payload-in-evidence.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::event::Event;
use crate::invariant::violation::Violations;
use crate::invariant::{InvariantId, Subject};
use crate::resource::{ResourceId, ResourceVersion};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
pub(super) struct States {
    /// The last observed version of each resource.
    versions: BTreeMap<ResourceId, ResourceVersion>,
}

impl States {
    pub(super) fn observe(&mut self, event: &Event, found: &mut Violations) {
        match event {
            Event::ResourceRecreated { resource, version } => {
                self.versions.insert(resource.clone(), *version);
            }
            Event::EffectCommitted { receipt, expected } => {
                let subject = Subject {
                    resource: Some(receipt.resource.clone()),
                    operations: vec![receipt.operation_id.clone()],
                    intents: vec![receipt.intent_hash],
                };
                self.versions.insert(receipt.resource.clone(), receipt.version_after);
                if let Some(expected) = expected.filter(|state| *state != receipt.version_before) {
                    let explanation = format!(
                        "{} expected {} at version {} but overwrote version {}",
                        receipt.operation_id,
                        receipt.resource,
                        expected.as_logged(),
                        receipt.version_before.as_logged()
                    );
                    found.add(InvariantId::NoLostUpdate, subject, explanation);
                }
            }
            Event::EffectRejected { envelope, resource, version, payload, .. } => {
                let subject = || Subject {
                    resource: Some(resource.clone()),
                    operations: vec![envelope.operation_id.clone()],
                    intents: vec![envelope.intent_hash],
                };
                if payload.is_some() {
                    let explanation = format!(
                        "the rejection of {} was logged with its payload",
                        envelope.operation_id
                    );
                    found.add(InvariantId::NoPayloadInEvidence, subject(), explanation);
                }
                let before = self.versions.insert(resource.clone(), *version).unwrap_or(*version);
                if before != *version {
                    let explanation = format!(
                        "{} was rejected, but {resource} went from version {} to {}",
                        envelope.operation_id,
                        before.as_logged(),
                        version.as_logged()
                    );
                    found.add(InvariantId::RejectionLeavesNoTrace, subject(), explanation);
                }
            }
            _ => {}
        }
    }
}
