//! Earlier events of all roles, in a complete log.
//!
//! In a complete, totally ordered log, a role can have received a message only if an earlier event
//! accounts for it.

use super::bounded::Bounded;
use crate::design::fence::Fence;
use crate::event::{Event, Rejection};
use crate::identity::{ApprovalId, AttemptId, OperationId};
use crate::intent::IntentHash;
use crate::lease::{Epoch, Holder};
use crate::resource::ResourceId;

/// The latest attempt of an operation with each kind of outcome.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Fate {
    /// The latest attempt that was dispatched.
    pub(super) sent: AttemptId,
    /// The latest attempt reported as committed.
    pub(super) effected: AttemptId,
    /// The latest attempt reported as having no effect.
    pub(super) refused: AttemptId,
    /// The latest retry that was rejected with a version conflict.
    pub(super) conflicted: AttemptId,
    /// The latest attempt that timed out.
    pub(super) unanswered: AttemptId,
}

/// A summary of the events so far.
#[derive(Clone, Debug)]
pub(super) struct History {
    leases: Bounded<(ResourceId, Holder), ()>,
    fences: Bounded<ResourceId, Fence>,
    fates: Bounded<OperationId, Fate>,
    consents: Bounded<(ApprovalId, IntentHash), ()>,
}

impl History {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            leases: Bounded::new(capacity),
            fences: Bounded::new(capacity),
            fates: Bounded::new(capacity),
            consents: Bounded::new(capacity),
        }
    }

    /// Whether the destination could have acknowledged this epoch or its seal.
    pub(super) fn confirm(&self, resource: &ResourceId, epoch: Epoch, sealed: bool) -> bool {
        self.fences.get(resource).is_some_and(|fence| fence.covers(epoch, sealed))
    }

    /// Whether the authority granted this lease.
    pub(super) fn granted(&self, resource: &ResourceId, holder: &Holder) -> bool {
        self.leases.get(&(resource.clone(), holder.clone())).is_some()
    }

    pub(super) fn fate(&self, operation_id: &OperationId) -> Fate {
        self.fates.get(operation_id).copied().unwrap_or_default()
    }

    /// Whether this approval was issued for this intent.
    pub(super) fn consented(&self, approval_id: &ApprovalId, intent_hash: IntentHash) -> bool {
        self.consents.get(&(approval_id.clone(), intent_hash)).is_some()
    }

    pub(super) fn record(&mut self, event: &Event) {
        match event {
            Event::LeaseGranted { lease, .. } => {
                self.leases.insert((lease.resource.clone(), lease.holder()), ());
            }
            Event::FenceAdvanced { resource, admits, epoch } => {
                let fence = Fence { epoch: *epoch, admits: admits.clone() };
                self.fences.insert(resource.clone(), fence);
            }
            Event::ApprovalGranted { approval_id, intent_hash } => {
                self.consents.insert((approval_id.clone(), *intent_hash), ());
            }
            Event::Dispatched { envelope, .. } => {
                self.update_fate(&envelope.operation_id, |fate| {
                    latest(&mut fate.sent, envelope.attempt_id);
                });
            }
            Event::OutcomeUnknown { operation_id, attempt_id } => {
                self.update_fate(operation_id, |fate| latest(&mut fate.unanswered, *attempt_id));
            }
            Event::EffectCommitted { receipt, .. } => {
                let attempt_id = receipt.attempt_id;
                self.update_fate(&receipt.operation_id, |fate| {
                    latest(&mut fate.effected, attempt_id);
                });
            }
            Event::EffectReplayed { receipt, attempt_id } => {
                self.update_fate(&receipt.operation_id, |fate| {
                    latest(&mut fate.effected, *attempt_id);
                });
            }
            Event::EffectRejected { envelope, reason, .. } => {
                let attempt_id = envelope.attempt_id;
                let is_later = is_later_conflict(*reason, attempt_id);
                self.update_fate(&envelope.operation_id, |fate| {
                    let known = if is_later { &mut fate.conflicted } else { &mut fate.refused };
                    latest(known, attempt_id);
                });
            }
            Event::Reconciled { operation_id, attempt_id, committed } => {
                self.update_fate(operation_id, |fate| {
                    let known = if *committed { &mut fate.effected } else { &mut fate.refused };
                    latest(known, *attempt_id);
                });
            }
            _ => {}
        }
    }

    fn update_fate(&mut self, operation_id: &OperationId, change: impl FnOnce(&mut Fate)) {
        let mut fate = self.fate(operation_id);
        change(&mut fate);
        self.fates.insert(operation_id.clone(), fate);
    }
}

/// Whether a rejection could be a conflict with the operation's own earlier attempt.
pub(super) fn is_later_conflict(reason: Rejection, attempt_id: AttemptId) -> bool {
    reason == Rejection::VersionConflict && attempt_id > AttemptId(1)
}

fn latest(known: &mut AttemptId, attempt_id: AttemptId) {
    *known = attempt_id.max(*known);
}
