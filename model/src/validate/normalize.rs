//! Normalization of events: removes payloads, times and descriptive text.

use crate::event::Event;
use crate::identity::{AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, PayloadHash};
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::receipt::Receipt;
use crate::resource::{ResourceId, ResourceVersion};

/// The resource of a placeholder intent. The real target is covered by the intent hash.
pub(super) const UNKNOWN_TARGET: &str = "//";

/// Replaces the fields that a replayed step cannot reproduce with fixed values.
pub(super) fn normalize(event: &Event) -> Event {
    let mut event = event.clone();
    match &mut event {
        Event::LeaseGranted { lease, granted_at } => {
            normalize_lease(lease);
            *granted_at = Timestamp::default();
        }
        Event::LeaseRenewed { lease } => normalize_lease(lease),
        Event::LeaseEnded { lapsed_at, .. } => {
            *lapsed_at = lapsed_at.map(|_| Timestamp { unix_ns: 1 });
        }
        Event::Dispatched { envelope, resource, .. } => {
            envelope.run_id = "".into();
            envelope.call_id = "".into();
            envelope.approval_id = "".into();
            *resource = ResourceId::new(UNKNOWN_TARGET);
        }
        Event::LeasesVoided { below, .. } => *below = Epoch::default(),
        Event::OperationClaimed { resource, .. } => *resource = ResourceId::new(UNKNOWN_TARGET),
        Event::IdentityCollision { receipt } => {
            receipt.first_target = ResourceId::new(UNKNOWN_TARGET);
            receipt.second_target = ResourceId::new(UNKNOWN_TARGET);
        }
        Event::EffectCommitted { receipt, .. } | Event::EffectReplayed { receipt, .. } => {
            normalize_receipt(receipt);
        }
        Event::OperationCompleted { receipt, resource, .. } => {
            *resource = ResourceId::new(UNKNOWN_TARGET);
            if let Some(receipt) = receipt {
                normalize_receipt(receipt);
            }
        }
        _ => {}
    }
    event
}

/// Copies the targets of `expected` into a replayed event.
pub(super) fn restore_targets(expected: &Event, replayed: &Event) -> Event {
    let mut replayed = replayed.clone();
    match &mut replayed {
        Event::OperationClaimed { resource, .. }
        | Event::Dispatched { resource, .. }
        | Event::OperationCompleted { resource, .. } => {
            if let Some(known) = expected.resource() {
                *resource = known.clone();
            }
        }
        Event::IdentityCollision { receipt } => {
            if let Event::IdentityCollision { receipt: known } = expected {
                receipt.first_target = known.first_target.clone();
                receipt.second_target = known.second_target.clone();
            }
        }
        _ => {}
    }
    replayed
}

fn normalize_lease(lease: &mut Lease) {
    lease.expires_at = Timestamp { unix_ns: 1 };
}

/// Clears a receipt's payload hash, and normalizes versions that have gaps or are absent.
fn normalize_receipt(receipt: &mut Receipt) {
    receipt.payload_hash = PayloadHash::UNKNOWN;
    let Receipt { version_before, version_after, .. } = receipt;
    let is_absent = *version_after == ResourceVersion::default();
    if is_absent || version_after > version_before {
        *version_after = version_before.next();
    }
}

pub(super) fn placeholder_receipt(operation_id: OperationId, intent_hash: IntentHash) -> Receipt {
    Receipt {
        operation_id,
        intent_hash,
        attempt_id: AttemptId(1),
        resource: ResourceId::new(""),
        holder: Holder { worker: WorkerId::new("a worker"), epoch: Epoch::default() },
        version_before: ResourceVersion::default(),
        version_after: ResourceVersion::default(),
        payload_hash: PayloadHash::UNKNOWN,
    }
}
