//! The invariants over receipts, of which some may be missing.
//!
//! A system logs a receipt after its commit. If the commit times out but lands, or the host dies in
//! between, the receipt is lost. A system may also never log some kind. A violation that one more
//! receipt would undo is therefore only a [`Doubt`], until another receipt rules that one out.
//!
//! For example, a dispatch of `op-2` without a claim is a doubt. It is a violation if the ledger has
//! claimed the same intent as `op-1`, or claims `op-2` afterwards.
//!
//! The receipts that exist are assumed to be true, and in the order in which they were logged.

use std::collections::{BTreeMap, BTreeSet};

use super::implied::Implications;
use super::{InvariantId, Monitor, Violation};
use crate::design::guarantee::Guarantee;
use crate::event::{Event, EventKind, LeaseEnd, OperationStatus, Outcome, Rejection};
use crate::identity::OperationId;
use crate::lease::Lease;
use crate::receipt::Receipt;
use crate::resource::{ResourceId, ResourceVersion};

/// A violation that rests on the absence of one receipt.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Doubt {
    /// What is broken if the receipts are complete.
    pub violation: Violation,
    /// The kind of the absent receipt.
    pub missing: EventKind,
    /// The position of the event that raised the doubt, or `u64::MAX` for the end of the log.
    pub position: u64,
    /// Whether the other receipts fit a step that happened and lost its receipt.
    pub may_be_lost: bool,
    /// Whether the log has another receipt of that kind.
    pub is_kind_logged: bool,
    /// Whether a later receipt proves the step, and the step breaks no invariant.
    pub is_settled: bool,
}

/// The step whose receipt would undo a violation.
#[derive(Clone, Debug)]
enum Step {
    Claim {
        operation_id: OperationId,
        is_in_ledger: bool,
    },
    /// The grant of the lease under which this effect committed.
    Grant(Receipt),
    EndOfLease(Lease),
    Effect(Receipt),
    /// The effect of any of the operations that may be in flight.
    AnyEffect,
    Recreation,
    Approval,
    Reconcile,
    /// The ledger's permission to retry a failed operation.
    Retry {
        operation_id: OperationId,
        is_in_ledger: bool,
    },
}

impl Step {
    fn kind(&self) -> EventKind {
        match self {
            Self::Claim { .. } => EventKind::OperationClaimed,
            Self::Grant(_) => EventKind::LeaseGranted,
            Self::EndOfLease(_) => EventKind::LeaseEnded,
            Self::Effect(_) | Self::AnyEffect => EventKind::EffectCommitted,
            Self::Recreation => EventKind::ResourceRecreated,
            Self::Approval => EventKind::ApprovalGranted,
            Self::Reconcile => EventKind::Reconciled,
            Self::Retry { .. } => EventKind::StatusChanged,
        }
    }

    fn may_be_lost(&self) -> bool {
        // A reconcile counts only through its response, which follows its receipt.
        !matches!(self, Self::Reconcile | Self::Retry { is_in_ledger: false, .. })
    }

    /// Whether an event, earlier or later, shows that the step did not happen in time.
    fn conflicts_with(&self, event: &Event) -> bool {
        match (self, event) {
            (
                Self::Claim { operation_id, is_in_ledger: false },
                Event::OperationClaimed { operation_id: claimed, .. },
            ) => claimed == operation_id,
            (Self::Grant(own), Event::LeaseGranted { lease, .. }) => {
                lease.resource == own.resource && lease.epoch == own.holder.epoch
            }
            (Self::Grant(own), Event::EffectCommitted { receipt, .. }) => {
                receipt.resource == own.resource
                    && receipt.holder.epoch == own.holder.epoch
                    && receipt.holder.worker != own.holder.worker
            }
            (Self::Effect(own), Event::EffectCommitted { receipt, .. }) => {
                let is_same_version =
                    receipt.resource == own.resource && receipt.version_after == own.version_after;
                is_same_version != (receipt.operation_id == own.operation_id)
            }
            _ => false,
        }
    }

    /// Whether an event after the violation shows that the step did not happen.
    fn is_ruled_out_by(&self, later: &Event, revokes: bool) -> bool {
        match (self, later) {
            (Self::Grant(own), Event::LeaseGranted { lease, .. }) => {
                lease.resource == own.resource && lease.epoch <= own.holder.epoch
            }
            (Self::EndOfLease(own), Event::LeaseRenewed { lease }) => {
                lease.resource == own.resource && lease.holder() == own.holder()
            }
            // A worker knows that it has released a lease, but not that the lease was revoked.
            (Self::EndOfLease(own), Event::Dispatched { resource, holder, .. }) => {
                !revokes && *resource == own.resource && *holder == own.holder()
            }
            (
                Self::Retry { operation_id, is_in_ledger: false },
                Event::StatusChanged { operation_id: changed, from, .. },
            ) => changed == operation_id && from.is_settled(),
            _ => self.conflicts_with(later),
        }
    }
}

#[derive(Clone, Debug)]
struct Suspended {
    violation: Violation,
    position: u64,
    step: Step,
}

/// A [`Monitor`] that tells violations from missing evidence.
#[derive(Clone, Debug)]
pub struct PartialMonitor {
    monitor: Monitor,
    guarantee: Guarantee,
    events: Vec<Event>,
    kinds: BTreeSet<EventKind>,
    /// Whether a lease has been revoked.
    revokes: bool,
    suspended: Vec<Suspended>,
}

impl PartialMonitor {
    /// Creates a monitor for a system that claims `guarantee`.
    pub fn new(guarantee: Guarantee) -> Self {
        Self {
            monitor: Monitor::new(guarantee),
            guarantee,
            events: Vec::new(),
            kinds: BTreeSet::new(),
            revokes: false,
            suspended: Vec::new(),
        }
    }

    /// The monitor that takes the receipts as complete.
    pub fn complete(&self) -> &Monitor {
        &self.monitor
    }

    /// Observes the next event of a log that lacks none, and returns its violations.
    pub fn observe_complete(&mut self, event: &Event) -> Vec<Violation> {
        self.monitor.observe_each(event)
    }

    /// Observes the next event, and returns the violations that it makes certain.
    pub fn observe(&mut self, position: u64, event: &Event) -> Vec<Violation> {
        self.revokes |= matches!(event, Event::LeaseEnded { cause: LeaseEnd::Revoked, .. });
        let revokes = self.revokes;
        let ruled_out =
            self.suspended.extract_if(.., |open| open.step.is_ruled_out_by(event, revokes));
        let mut certain: Vec<_> = ruled_out.map(|open| open.violation).collect();
        if let Event::StatusChanged { operation_id: changed, .. } = event {
            for open in &mut self.suspended {
                if let Step::Retry { operation_id, is_in_ledger } = &mut open.step {
                    *is_in_ledger |= operation_id == changed;
                }
            }
        }
        for violation in self.monitor.observe_each(event) {
            match self.absent_step(violation.invariant, event) {
                Some(step) if !self.has(|earlier| step.conflicts_with(earlier)) => {
                    self.suspended.push(Suspended { violation, position, step });
                }
                _ => certain.push(violation),
            }
        }
        self.kinds.insert(event.kind());
        self.events.push(event.clone());
        certain
    }

    /// Returns the doubts if the log ends here, starting with all that has not settled.
    pub fn doubts(&self) -> Vec<Doubt> {
        let doubt = |violation, missing, position, may_be_lost| Doubt {
            violation,
            missing,
            position,
            may_be_lost,
            is_kind_logged: self.kinds.contains(&missing),
            is_settled: false,
        };
        let unsettled = self.monitor.settling.unsettled().map(|violation| {
            if violation.subject.operations.is_empty() {
                return doubt(violation, EventKind::IntentAnswered, u64::MAX, false);
            }
            let has_outcome = self.has_outcome(&violation);
            doubt(violation, EventKind::StatusChanged, u64::MAX, has_outcome)
        });
        let suspended = self.suspended.iter().map(|Suspended { violation, position, step }| {
            doubt(violation.clone(), step.kind(), *position, step.may_be_lost())
        });
        let mut doubts: Vec<_> = unsettled.chain(suspended).collect();
        if !self.suspended.is_empty() {
            let settled = Implications::of(&self.events, self.guarantee).settled;
            for doubt in &mut doubts {
                doubt.is_settled = settled.contains(&doubt.violation);
            }
        }
        doubts
    }

    /// Returns the invariants that may have been broken by an effect that only its replay shows.
    pub fn undecided(&self) -> BTreeSet<InvariantId> {
        Implications::of(&self.events, self.guarantee).undecided
    }

    fn has(&self, is_wanted: impl Fn(&Event) -> bool) -> bool {
        self.events.iter().any(is_wanted)
    }

    fn of_operation(&self, id: &OperationId) -> impl DoubleEndedIterator<Item = &Event> {
        self.events.iter().filter(move |event| event.operation_id() == Some(id))
    }

    fn of_resource(&self, id: &ResourceId) -> impl DoubleEndedIterator<Item = &Event> {
        self.events.iter().filter(move |event| event.resource() == Some(id))
    }

    fn has_kind(&self, operation_id: &OperationId, kind: EventKind) -> bool {
        self.of_operation(operation_id).any(|event| event.kind() == kind)
    }

    /// Whether an unsettled operation got so far that only the ledger's last step remained.
    fn has_outcome(&self, unsettled: &Violation) -> bool {
        let is_own = |id| unsettled.subject.operations.contains(id);
        let mut has_ended = false;
        // An answer may be that of another operation for the intent, or a guess.
        let mut trusts_answer = true;
        for event in self.events.iter().filter(|event| unsettled.subject.concerns(event)) {
            match event {
                _ if !event.operation_id().is_none_or(is_own) => trusts_answer = false,
                Event::EffectCommitted { .. }
                | Event::EffectReplayed { .. }
                | Event::Reconciled { committed: true, .. }
                | Event::OperationCompleted { .. }
                | Event::IdentityCollision { .. } => return true,
                Event::IntentAnswered { .. } => has_ended |= trusts_answer,
                Event::Reconciled { .. }
                | Event::EffectRejected {
                    reason: Rejection::VersionConflict | Rejection::IdentityCollision,
                    ..
                } => has_ended = true,
                Event::Dispatched { .. } => has_ended = false,
                Event::StatusChanged { to, .. } => {
                    has_ended = false;
                    trusts_answer &= *to != OperationStatus::Unknown;
                }
                _ => {}
            }
        }
        has_ended
    }

    /// The step that would have let `event` keep the invariant, if there is one.
    fn absent_step(&self, invariant: InvariantId, event: &Event) -> Option<Step> {
        match (invariant, event) {
            (InvariantId::ClaimBeforeDispatch, Event::Dispatched { envelope, .. }) => {
                let has_other_id = self.has(|earlier| {
                    earlier.kind() == EventKind::OperationClaimed
                        && earlier.intent_hash() == Some(envelope.intent_hash)
                });
                if has_other_id && self.guarantee.stable_identity {
                    return None;
                }
                let operation_id = envelope.operation_id.clone();
                let is_in_ledger = self.has_kind(&operation_id, EventKind::StatusChanged);
                Some(Step::Claim { operation_id, is_in_ledger })
            }
            (InvariantId::NoForgedEpoch, Event::EffectCommitted { receipt, .. }) => {
                let id = &receipt.operation_id;
                let is_as_sent = self.of_operation(id).any(
                    |sent| matches!(sent, Event::Dispatched { holder, .. } if *holder == receipt.holder),
                );
                let can_compare = self.kinds.contains(&EventKind::LeaseGranted)
                    && self.has_kind(id, EventKind::Dispatched);
                (is_as_sent || !can_compare).then(|| Step::Grant(receipt.clone()))
            }
            (InvariantId::SingleHolder, Event::LeaseGranted { lease, .. }) => {
                self.absent_end(lease)
            }
            (
                InvariantId::ReceiptBindsIntent,
                Event::OperationCompleted {
                    operation_id,
                    intent_hash,
                    resource,
                    receipt: Some(receipt),
                    ..
                },
            ) if receipt.binds(operation_id, *intent_hash) && receipt.resource == *resource => {
                Some(Step::Effect(receipt.clone()))
            }
            (
                InvariantId::RejectionLeavesNoTrace,
                Event::EffectRejected { envelope, resource, version, .. },
            ) => self.absent_write(&envelope.operation_id, resource, *version),
            (InvariantId::ApprovalBound, Event::ApprovalUsed { approval_id, .. }) => {
                let is_taken = self.has(|earlier| match earlier {
                    Event::ApprovalGranted { approval_id: other, .. }
                    | Event::ApprovalUsed { approval_id: other, .. } => {
                        other == approval_id && earlier != event
                    }
                    _ => false,
                });
                (!is_taken).then_some(Step::Approval)
            }
            (InvariantId::UnknownStaysUnknown, Event::StatusChanged { operation_id, to, .. }) => {
                let denies_effect =
                    matches!(to, OperationStatus::FailedBeforeEffect | OperationStatus::NeverSent)
                        && self.has_kind(operation_id, EventKind::EffectCommitted);
                (!denies_effect && !self.kinds.contains(&EventKind::Reconciled))
                    .then_some(Step::Reconcile)
            }
            (InvariantId::UnknownStaysUnknown, Event::EffectCommitted { receipt, .. }) => {
                self.absent_retry(receipt)
            }
            _ => None,
        }
    }

    /// The end of the lease before `next`, unless the authority has said how that lease ended.
    fn absent_end(&self, next: &Lease) -> Option<Step> {
        let previous = self.of_resource(&next.resource).rev().find_map(|event| match event {
            Event::LeaseGranted { lease, .. } | Event::LeaseRenewed { lease } => Some(lease),
            _ => None,
        })?;
        let has_end = self.of_resource(&next.resource).any(
            |event| matches!(event, Event::LeaseEnded { holder, .. } if holder.epoch == previous.epoch),
        );
        (!has_end && previous.epoch < next.epoch).then(|| Step::EndOfLease(previous.clone()))
    }

    /// A write other than the `rejected` one that could have brought a resource to `version`.
    fn absent_write(
        &self,
        rejected: &OperationId,
        resource: &ResourceId,
        version: ResourceVersion,
    ) -> Option<Step> {
        let mut previous = ResourceVersion::default();
        let mut unanswered = BTreeMap::from([(rejected, -1_i64)]);
        for event in self.of_resource(resource) {
            match event {
                Event::Dispatched { envelope, .. } => {
                    *unanswered.entry(&envelope.operation_id).or_default() += 1;
                }
                Event::EffectRejected { envelope, version, .. } => {
                    *unanswered.entry(&envelope.operation_id).or_default() -= 1;
                    previous = *version;
                }
                Event::EffectCommitted { receipt, .. } => previous = receipt.version_after,
                Event::ResourceRecreated { version, .. } => previous = *version,
                _ => {}
            }
        }
        if previous.incarnation != version.incarnation {
            return Some(Step::Recreation);
        }
        let may_have_landed = |(operation_id, attempts): (&OperationId, i64)| {
            attempts > 0 && !self.has_kind(operation_id, EventKind::EffectCommitted)
        };
        let has_candidate = !self.kinds.contains(&EventKind::Dispatched)
            || unanswered.into_iter().any(may_have_landed);
        (has_candidate && version > previous).then_some(Step::AnyEffect)
    }

    /// The reopening of a failed operation, if a worker has dispatched it since.
    fn absent_retry(&self, effect: &Receipt) -> Option<Step> {
        let given_up =
            Event::IntentAnswered { intent_hash: effect.intent_hash, outcome: Outcome::Failed };
        let mut kinds = self.of_operation(&effect.operation_id).map(Event::kind);
        let last =
            kinds.rfind(|kind| matches!(kind, EventKind::Dispatched | EventKind::StatusChanged));
        (last == Some(EventKind::Dispatched) && !self.events.contains(&given_up))
            .then(|| Step::Retry { operation_id: effect.operation_id.clone(), is_in_ledger: false })
    }
}
