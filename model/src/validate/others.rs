//! Earlier events of other roles, in a totally ordered log.
//!
//! A role hears only what somebody has said. So where the log is the whole evidence of a run, in its order, a hidden
//! message is only possible if the events before it bear it out.

use super::bounded::Bounded;
use crate::design::fence::Fence;
use crate::event::{Event, Rejection};
use crate::identity::{ApprovalId, AttemptId, OperationId};
use crate::intent::IntentHash;
use crate::lease::{Epoch, Holder};
use crate::resource::ResourceId;

/// What became of an operation's tries, as far as anybody has said.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Fate {
    /// The latest try that has left.
    pub(super) sent: AttemptId,
    /// The latest try for which the destination has said that there is an effect.
    pub(super) effected: AttemptId,
    /// The latest try for which it has said that there is none.
    pub(super) refused: AttemptId,
    /// The latest try that has met another state than it was to replace, and was not the first one.
    pub(super) conflicted: AttemptId,
    /// The latest try that counts as unanswered.
    pub(super) unanswered: AttemptId,
}

/// What was said.
#[derive(Clone, Debug)]
pub(super) struct Others {
    leases: Bounded<(ResourceId, Holder), ()>,
    fences: Bounded<ResourceId, Fence>,
    fates: Bounded<OperationId, Fate>,
    consents: Bounded<(ApprovalId, IntentHash), ()>,
}

impl Others {
    pub(super) fn new(remembered: usize) -> Self {
        Self {
            leases: Bounded::new(remembered),
            fences: Bounded::new(remembered),
            fates: Bounded::new(remembered),
            consents: Bounded::new(remembered),
        }
    }

    /// Whether the destination can have confirmed that it admits this epoch, or has sealed it.
    pub(super) fn confirm(&self, resource: &ResourceId, epoch: Epoch, sealed: bool) -> bool {
        self.fences.get(resource).is_some_and(|fence| fence.covers(epoch, sealed))
    }

    /// Whether the authority can have told whom to admit.
    pub(super) fn granted(&self, resource: &ResourceId, holder: &Holder) -> bool {
        self.leases.get(&(resource.clone(), holder.clone())).is_some()
    }

    pub(super) fn fate(&self, operation_id: &OperationId) -> Fate {
        self.fates.get(operation_id).copied().unwrap_or_default()
    }

    /// Whether this consent was given for this intent.
    pub(super) fn consented(&self, approval_id: &ApprovalId, intent_hash: IntentHash) -> bool {
        self.consents.get(&(approval_id.clone(), intent_hash)).is_some()
    }

    pub(super) fn hear(&mut self, event: &Event) {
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
                self.tell(&envelope.operation_id, |fate| {
                    latest(&mut fate.sent, envelope.attempt_id);
                });
            }
            Event::OutcomeUnknown { operation_id, attempt_id } => {
                self.tell(operation_id, |fate| latest(&mut fate.unanswered, *attempt_id));
            }
            Event::EffectCommitted { receipt, .. } => {
                let attempt_id = receipt.attempt_id;
                self.tell(&receipt.operation_id, |fate| latest(&mut fate.effected, attempt_id));
            }
            Event::EffectReplayed { receipt, attempt_id } => {
                self.tell(&receipt.operation_id, |fate| latest(&mut fate.effected, *attempt_id));
            }
            Event::EffectRejected { envelope, reason, .. } => {
                let attempt_id = envelope.attempt_id;
                let is_later = is_later_conflict(*reason, attempt_id);
                self.tell(&envelope.operation_id, |fate| {
                    let known = if is_later { &mut fate.conflicted } else { &mut fate.refused };
                    latest(known, attempt_id);
                });
            }
            Event::Reconciled { operation_id, attempt_id, committed } => {
                self.tell(operation_id, |fate| {
                    let known = if *committed { &mut fate.effected } else { &mut fate.refused };
                    latest(known, *attempt_id);
                });
            }
            _ => {}
        }
    }

    fn tell(&mut self, operation_id: &OperationId, change: impl FnOnce(&mut Fate)) {
        let mut fate = self.fate(operation_id);
        change(&mut fate);
        self.fates.insert(operation_id.clone(), fate);
    }
}

/// Whether a try was refused for a state that an earlier try may have made.
pub(super) fn is_later_conflict(reason: Rejection, attempt_id: AttemptId) -> bool {
    reason == Rejection::VersionConflict && attempt_id > AttemptId(1)
}

fn latest(known: &mut AttemptId, attempt_id: AttemptId) {
    *known = attempt_id.max(*known);
}
