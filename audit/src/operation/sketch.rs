//! A cheap summary of an operation, which shows that an ordinary one breaks no rule. Keep it in
//! step with new event kinds and invariants.

use holdover_model::event::{Event, EventKind, OperationStatus, Outcome};
use holdover_model::identity::{ApprovalId, AttemptId, OperationId};
use holdover_model::intent::IntentHash;
use holdover_model::invariant::Subject;
use holdover_model::resource::{ResourceId, ResourceVersion};

use super::past::Name;
use crate::case::Rest;
use crate::line::Line;
use crate::needs::Inventory;

/// The summary of an operation.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each flag records one event")]
pub(crate) struct Sketch {
    pub(super) operation_id: Option<OperationId>,
    pub(super) intent_hash: Option<IntentHash>,
    approval_id: Option<ApprovalId>,
    pub(super) resource: Option<ResourceId>,
    /// Whether the operation left the ordinary path, so that the invariants must check it.
    pub(crate) is_odd: bool,
    /// Whether the outcome of the last attempt is unknown.
    pub(crate) is_unknown: bool,
    /// The latest attempt whose outcome has been unknown.
    unknown_attempt: AttemptId,
    is_requested: bool,
    is_answered: bool,
    is_approved: bool,
    is_approval_used: bool,
    is_claimed: bool,
    is_sent: bool,
    is_settled: bool,
    is_dispatched: bool,
    is_completed: bool,
    /// The version that its effect produced or its receipt names.
    version: Option<ResourceVersion>,
    has_effect: bool,
}

/// Stores the first value seen, and returns whether a later one differs.
fn differs<T: PartialEq + Clone>(known: &mut Option<T>, seen: Option<&T>) -> bool {
    match (known.as_ref(), seen) {
        (Some(known), Some(seen)) => known != seen,
        (None, Some(seen)) => {
            *known = Some(seen.clone());
            false
        }
        (_, None) => false,
    }
}

impl Sketch {
    pub(crate) fn of(lines: &[Line]) -> Self {
        let mut sketch = Self::default();
        for line in lines {
            sketch.note(&line.event);
        }
        sketch
    }

    pub(crate) fn note(&mut self, event: &Event) {
        use OperationStatus::{Committed, Dispatched, Prepared};
        self.is_odd |= differs(&mut self.operation_id, event.operation_id())
            | differs(&mut self.intent_hash, event.intent_hash().as_ref())
            | differs(&mut self.resource, event.resource());
        match event {
            Event::IntentRequested { .. } => self.is_requested = true,
            Event::IntentAnswered { outcome, .. } => {
                self.is_answered = true;
                self.is_odd |= *outcome == Outcome::Failed;
            }
            Event::ApprovalGranted { approval_id, .. } => {
                self.is_approved = true;
                self.is_odd |= differs(&mut self.approval_id, Some(approval_id));
            }
            Event::ApprovalUsed { approval_id, .. } => {
                self.is_odd |= std::mem::replace(&mut self.is_approval_used, true)
                    | differs(&mut self.approval_id, Some(approval_id));
            }
            Event::OperationClaimed { .. } => {
                self.is_odd |= std::mem::replace(&mut self.is_claimed, true);
            }
            Event::StatusChanged { from, to, .. } => {
                self.is_settled = to.is_settled();
                self.is_unknown &= !self.is_settled;
                self.is_odd |= match (from, to) {
                    (Prepared, Dispatched) => std::mem::replace(&mut self.is_sent, true),
                    (Dispatched, Committed) => false,
                    _ => true,
                };
            }
            Event::Dispatched { .. } => self.is_dispatched = true,
            Event::EffectCommitted { receipt, .. } => {
                self.is_odd |= std::mem::replace(&mut self.has_effect, true)
                    | differs(&mut self.version, Some(&receipt.version_after));
            }
            Event::OperationCompleted { operation_id, intent_hash, resource, receipt, .. } => {
                self.is_completed = true;
                self.is_unknown = false;
                self.is_odd |= receipt.as_ref().is_none_or(|receipt| {
                    !receipt.binds(operation_id, *intent_hash)
                        || receipt.resource != *resource
                        || differs(&mut self.version, Some(&receipt.version_after))
                });
            }
            Event::EffectRejected { payload, .. } => self.is_odd |= payload.is_some(),
            Event::OutcomeUnknown { attempt_id, .. } => {
                self.is_unknown = true;
                self.unknown_attempt = self.unknown_attempt.max(*attempt_id);
            }
            event @ Event::Reconciled { .. } => {
                self.is_odd = true;
                self.is_unknown &= !event.reconciles(self.unknown_attempt);
            }
            Event::IdentityCollision { .. } => self.is_odd = true,
            _ => {}
        }
    }

    /// Returns whether the invariants can be skipped.
    pub(crate) fn is_plain(&self, rest: Rest) -> bool {
        let is_complete = (!self.is_dispatched || self.is_claimed && self.is_sent)
            && (!self.is_approval_used || self.is_approved)
            && (!self.is_completed || self.has_effect);
        !self.is_odd && (rest == Rest::Open || is_complete)
    }

    /// Returns whether another event is expected, of the kinds that the system logs.
    pub(crate) fn is_open(&self, inventory: &Inventory) -> bool {
        let awaits_status = self.is_claimed && inventory.has((EventKind::StatusChanged, None));
        let is_done = self.is_settled || self.is_completed || self.has_effect && !awaits_status;
        self.is_unanswered() && inventory.has((EventKind::IntentAnswered, None))
            || (self.is_claimed || self.is_dispatched) && !is_done
    }

    pub(super) fn is_unanswered(&self) -> bool {
        self.is_requested && !self.is_answered
    }

    /// Returns the kind of an event already seen that should have come after `event`.
    pub(super) fn premature(&self, event: &Event) -> Option<EventKind> {
        match event {
            Event::OperationClaimed { .. } if self.is_dispatched => Some(EventKind::Dispatched),
            Event::ApprovalGranted { .. } if self.is_approval_used => Some(EventKind::ApprovalUsed),
            Event::EffectCommitted { .. } if self.is_completed => {
                Some(EventKind::OperationCompleted)
            }
            _ => None,
        }
    }

    /// Returns whether an ordinary operation has all its events.
    pub(super) fn is_complete(&self) -> bool {
        self.is_plain(Rest::Later)
            && !self.is_unknown
            && self.is_requested
            && self.is_answered
            && self.is_settled
            && self.is_dispatched
            && self.is_completed
    }

    /// Describes an unfinished operation.
    pub(crate) fn explanation(&self) -> (String, Subject) {
        let subject = Subject {
            resource: self.resource.clone(),
            operations: self.operation_id.iter().cloned().collect(),
            intents: self.intent_hash.iter().copied().collect(),
        };
        let explanation = match (&self.operation_id, self.intent_hash) {
            (Some(id), _) if self.is_unknown => format!("{id} has an unknown outcome"),
            (Some(id), _) if !self.is_settled && self.is_dispatched => {
                format!("{id} was dispatched and has not settled")
            }
            (Some(id), _) if !self.is_settled => format!("{id} was claimed and has not settled"),
            (Some(id), _) => format!("{id} settled, but its client got no response"),
            (None, Some(hash)) => format!("the request for intent {hash:?} got no response"),
            (None, None) => "an operation has not finished".to_owned(),
        };
        (explanation, subject)
    }

    /// Whether it is known by this name.
    pub(super) fn has(&self, name: Name<'_>) -> bool {
        match name {
            Name::Operation(id) => self.operation_id.as_ref() == Some(id),
            Name::Intent(intent_hash) => self.intent_hash == Some(intent_hash),
            Name::Approval(id) => self.approval_id.as_ref() == Some(id),
        }
    }

    /// All names that it is known by.
    pub(super) fn names(&self) -> impl Iterator<Item = Name<'_>> {
        let operation = self.operation_id.iter().map(Name::Operation);
        let intent = self.intent_hash.into_iter().map(Name::Intent);
        operation.chain(intent).chain(self.approval_id.iter().map(Name::Approval))
    }
}
