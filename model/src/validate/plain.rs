//! Normalization of events: removes payloads, times and descriptive text.

use crate::event::Event;
use crate::identity::{AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, PayloadHash};
use crate::lease::{Epoch, Holder, Lease, Timestamp};
use crate::receipt::Receipt;
use crate::resource::{ResourceId, ResourceVersion};

/// The resource of a stand-in for an intent: which target an intent has is in its hash.
pub(super) const UNKNOWN_TARGET: &str = "//";

/// The same event, as a model says it that was told nothing but names and hashes. Any time is either none or
/// the first after the beginning of time; any payload is the empty one.
pub(super) fn plain(event: &Event) -> Event {
    let mut event = event.clone();
    match &mut event {
        Event::LeaseGranted { lease, granted_at } => {
            timeless(lease);
            *granted_at = Timestamp::default();
        }
        Event::LeaseRenewed { lease } => timeless(lease),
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
            bare(receipt);
        }
        Event::OperationCompleted { receipt, resource, .. } => {
            *resource = ResourceId::new(UNKNOWN_TARGET);
            if let Some(receipt) = receipt {
                bare(receipt);
            }
        }
        _ => {}
    }
    event
}

/// What a hidden step says, with the target of the event that was expected there.
pub(super) fn like(expected: &Event, said: &Event) -> Event {
    let mut said = said.clone();
    match &mut said {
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
    said
}

fn timeless(lease: &mut Lease) {
    lease.expires_at = Timestamp { unix_ns: 1 };
}

/// A receipt without its payload. States may be numbered with gaps, or not at all.
fn bare(receipt: &mut Receipt) {
    receipt.payload_hash = PayloadHash::UNKNOWN;
    let Receipt { version_before, version_after, .. } = receipt;
    let is_unsaid = *version_after == ResourceVersion::default();
    if is_unsaid || version_after > version_before {
        *version_after = version_before.next();
    }
}

/// The evidence of an effect of this operation.
pub(super) fn evidence(operation_id: OperationId, intent_hash: IntentHash) -> Receipt {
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
