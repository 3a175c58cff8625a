//! The evidence behind a violation.
//!
//! The invariants assume complete events. In a log, a violation may instead be caused by a
//! placeholder, by a missing line, or by an event kind that the system does not log.

use holdover_model::event::line::Field;
use holdover_model::event::{Event, EventKind, OperationStatus};
use holdover_model::invariant::InvariantId;
use holdover_model::resource::ResourceVersion;

use crate::line::Line;
use crate::needs::Need;

/// A violation in its context.
pub(crate) struct Support<'a> {
    pub(crate) invariant: InvariantId,
    pub(crate) lines: &'a [Line],
    /// The indices of the lines before the violating one, in order.
    pub(crate) earlier: &'a [usize],
    pub(crate) line: &'a Line,
}

/// Evidence that could clear a violation if the system logged it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Excuse {
    pub(crate) need: Need,
    /// Whether the lines are alarming even without it. If not, the rule is merely not checked.
    pub(crate) is_suspicious: bool,
}

impl Support<'_> {
    fn has(&self, is_wanted: impl Fn(&Event) -> bool) -> bool {
        self.lines.iter().any(|line| is_wanted(&line.event))
    }

    fn earlier(&self) -> impl DoubleEndedIterator<Item = &Line> {
        self.earlier.iter().map(|index| &self.lines[*index])
    }

    fn is_own(&self, event: &Event, kind: EventKind) -> bool {
        event.kind() == kind && event.operation_id() == self.line.event.operation_id()
    }

    /// Returns the resource's version before the violating line, if it was logged.
    fn previous_version(&self) -> Option<ResourceVersion> {
        self.earlier().rev().find_map(|line| match &line.event {
            Event::EffectCommitted { receipt, .. } => {
                Some(line.has(Field::VersionAfter).then_some(receipt.version_after))
            }
            Event::EffectRejected { version, .. } | Event::ResourceRecreated { version, .. } => {
                Some(line.has(Field::Version).then_some(*version))
            }
            _ => None,
        })?
    }

    /// Returns whether the line is a completion whose receipt names the right operation, intent
    /// and resource, so that only the receipt's version can be wrong.
    fn is_bound_completion(&self) -> bool {
        matches!(&self.line.event, Event::OperationCompleted { operation_id, intent_hash, resource, receipt: Some(receipt), .. }
            if receipt.binds(operation_id, *intent_hash) && receipt.resource == *resource)
    }

    /// Returns whether the violation compares logged values only, and no placeholder.
    pub(crate) fn is_logged(&self) -> bool {
        let line = self.line;
        match self.invariant {
            InvariantId::NoForgedEpoch => line.has(Field::Worker),
            InvariantId::NoLostUpdate => line.has(Field::VersionBefore),
            InvariantId::RejectionLeavesNoTrace => {
                line.has(Field::Version) && self.previous_version().is_some()
            }
            InvariantId::ReceiptBindsIntent if self.is_bound_completion() => {
                let mut effects = self
                    .lines
                    .iter()
                    .filter(|other| self.is_own(&other.event, EventKind::EffectCommitted));
                line.has(Field::ReceiptVersionAfter)
                    && line.has(Field::Resource)
                    && effects.all(|effect| {
                        effect.has(Field::VersionAfter) && effect.has(Field::Resource)
                    })
            }
            _ => true,
        }
    }

    /// Returns whether the violation is a reported failure of an operation that took effect.
    pub(crate) fn denies_effect(&self) -> bool {
        use OperationStatus::{FailedBeforeEffect, NeverSent};
        self.invariant == InvariantId::UnknownStaysUnknown
            && match &self.line.event {
                Event::StatusChanged { to: FailedBeforeEffect | NeverSent, .. } => {
                    self.earlier().any(|line| self.is_own(&line.event, EventKind::EffectCommitted))
                }
                Event::EffectCommitted { .. } | Event::IntentAnswered { .. } => true,
                _ => false,
            }
    }

    /// If the violation is a skipped reconcile, returns the lines that may clear it in another order.
    pub(crate) fn possible_reconciles(&self) -> Vec<usize> {
        use OperationStatus::{Blocked, Unknown};
        let resolves = |line: &&Line| {
            self.is_own(&line.event, EventKind::StatusChanged)
                && matches!(line.event, Event::StatusChanged { from: Unknown, to, .. } if to != Blocked)
        };
        if self.invariant != InvariantId::UnknownStaysUnknown
            || !resolves(&self.line)
            || self.denies_effect()
        {
            return Vec::new();
        }
        let is_reconcile = |at: &usize| self.is_own(&self.lines[*at].event, EventKind::Reconciled);
        let reconciles: Vec<_> = (0..self.lines.len()).filter(is_reconcile).collect();
        // Each resolution needs a reconcile of its own.
        if reconciles.len() < self.lines.iter().filter(resolves).count() {
            Vec::new()
        } else {
            reconciles
        }
    }

    /// Returns the kind of line whose absence is the whole violation.
    pub(crate) fn missing_line(&self) -> Option<EventKind> {
        let has_own = |kind| self.has(|event| self.is_own(event, kind));
        let (is_there, kind) = match (self.invariant, &self.line.event) {
            (InvariantId::ClaimBeforeDispatch, _) => {
                (has_own(EventKind::OperationClaimed), EventKind::OperationClaimed)
            }
            (InvariantId::NoForgedEpoch, Event::EffectCommitted { receipt, .. }) => {
                let holder = &receipt.holder;
                let is_granted = self.has(|event| matches!(event, Event::LeaseGranted { lease, .. } if lease.epoch == holder.epoch));
                // No grant could give one epoch to two workers.
                let is_shared = self.earlier().filter(|line| line.has(Field::Worker)).any(|line| {
                    matches!(&line.event, Event::EffectCommitted { receipt: other, .. }
                        if other.holder.epoch == holder.epoch && other.holder.worker != holder.worker)
                });
                (is_granted || is_shared, EventKind::LeaseGranted)
            }
            (InvariantId::ApprovalBound, Event::ApprovalUsed { approval_id, intent_hash, .. }) => {
                let is_there = self.has(|event| match event {
                    Event::ApprovalGranted { approval_id: other, .. } => other == approval_id,
                    Event::ApprovalUsed { approval_id: other, intent_hash: intent, .. } => {
                        other == approval_id && intent != intent_hash
                    }
                    _ => false,
                });
                (is_there, EventKind::ApprovalGranted)
            }
            (InvariantId::ReceiptBindsIntent, _) if self.is_bound_completion() => {
                (has_own(EventKind::EffectCommitted), EventKind::EffectCommitted)
            }
            (
                InvariantId::UnknownStaysUnknown,
                Event::StatusChanged { from: OperationStatus::Unknown, .. },
            ) => (self.denies_effect() || has_own(EventKind::Reconciled), EventKind::Reconciled),
            _ => return None,
        };
        (!is_there).then_some(kind)
    }

    /// Returns whether a lost line is a likely cause. A sweep tells by the dispatches, which are not
    /// among a resource's lines.
    pub(crate) fn may_follow_lost_line(&self) -> bool {
        match (self.invariant, &self.line.event) {
            (InvariantId::NoForgedEpoch, Event::EffectCommitted { receipt, .. }) => {
                self.has(|event| match event {
                    Event::TakeoverComplete { holder, .. } => *holder == receipt.holder,
                    Event::LeaseGranted { lease, .. } => lease.epoch > receipt.holder.epoch,
                    _ => false,
                })
            }
            (InvariantId::RejectionLeavesNoTrace, _) => false,
            _ => true,
        }
    }

    /// Returns whether the logs reach back far enough to contain the missing line.
    pub(crate) fn covers_missing_line(&self) -> bool {
        self.has(|event| match (event, &self.line.event) {
            (Event::LeaseGranted { lease, .. }, Event::EffectCommitted { receipt, .. }) => {
                lease.epoch < receipt.holder.epoch
            }
            // An approval precedes the claim, and is logged on the client's side.
            (Event::OperationClaimed { .. }, _) => self.invariant != InvariantId::ApprovalBound,
            (Event::IntentRequested { .. }, _) => true,
            _ => false,
        })
    }

    pub(crate) fn excuses(&self) -> Vec<Excuse> {
        let event = |kind, is_suspicious| Excuse { need: (kind, None), is_suspicious };
        if let Some(kind) = self.missing_line() {
            return vec![event(kind, kind == EventKind::Reconciled)];
        }
        match (self.invariant, &self.line.event) {
            (InvariantId::SingleHolder, Event::LeaseGranted { lease, .. }) => {
                // An authority that was restored from a backup voids its leases and skips epochs.
                let previous = self.earlier().rev().find_map(|line| match &line.event {
                    Event::LeaseGranted { lease, .. } => Some(lease.epoch.0),
                    _ => None,
                });
                let has_skipped =
                    previous.is_some_and(|epoch| lease.epoch.0.saturating_sub(epoch) > 1);
                let voiding = has_skipped.then(|| event(EventKind::LeasesVoided, true));
                [event(EventKind::LeaseEnded, true)].into_iter().chain(voiding).collect()
            }
            (InvariantId::RejectionLeavesNoTrace, Event::EffectRejected { version, .. }) => {
                let is_recreated = self
                    .previous_version()
                    .is_some_and(|previous| previous.incarnation != version.incarnation);
                let recreation = is_recreated.then(|| event(EventKind::ResourceRecreated, false));
                recreation.into_iter().chain([event(EventKind::EffectCommitted, false)]).collect()
            }
            (InvariantId::UnknownStaysUnknown, Event::OperationCompleted { .. }) => {
                let has_own = |kind| self.has(|event| self.is_own(event, kind));
                let is_suspicious =
                    has_own(EventKind::OutcomeUnknown) && !has_own(EventKind::Reconciled);
                vec![Excuse {
                    need: (EventKind::OperationCompleted, Some(Field::ReceiptOperationId)),
                    is_suspicious,
                }]
            }
            _ => Vec::new(),
        }
    }
}
