//! The orders in which events may have happened.
//!
//! If every line has an `order`, there is only one. Otherwise two facts give a partial order:
//!
//! * The lines of one host follow their `number`, or their position in the file.
//! * A value is created before it is used. A grant creates an epoch, which its worker learns when
//!   it is ready. The ledger creates attempt numbers, an effect creates a version and a receipt,
//!   and a person creates an approval.
//!
//! These hold in every system. Orderings that only a correct design has are not assumed, because
//! they are under test: claim before dispatch, fence before takeover, reconcile before settling.
//! [`Waits`] adds some of them if the user vouches for the design. Host clocks are never used.
//!
//! Two of the possible orders are checked. The [`Lenient`](Leaning::Lenient) one puts permissions
//! early and prohibitions late, and the [`Strict`](Leaning::Strict) one does the opposite. A
//! violation in both is broken, and a violation in one is undetermined.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use holdover_model::design::Design;
use holdover_model::design::lease::ExpiryJudgedBy;
use holdover_model::design::recovery::{ConflictAfterUnknown, OnTimeout, ReconcileBy, Resend};
use holdover_model::event::{Event, LeaseEnd, OperationStatus};
use holdover_model::identity::{AttemptId, OperationId};
use holdover_model::lease::{Epoch, Holder};
use holdover_model::resource::{ResourceId, ResourceVersion};

use crate::line::Line;

/// The way in which unordered events are arranged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Leaning {
    /// Avoids violations.
    Lenient,
    /// Seeks violations.
    Strict,
}

/// The orderings that a design enforces.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Waits {
    /// A takeover or revocation completes only after the fence has advanced.
    for_fence: bool,
    /// So does an expiry.
    for_seal_of_expired: bool,
    /// An outcome stays unknown until the destination has been asked.
    for_reconcile: bool,
}

impl Waits {
    pub(crate) fn of(design: &Design) -> Self {
        let Design { lease, recovery, .. } = design;
        let for_fence = design.asked().fence().is_pushed();
        let is_asked = recovery.on_timeout == OnTimeout::Reconcile
            && recovery.reconcile_by == ReconcileBy::OperationId
            && recovery.conflict_after_unknown == ConflictAfterUnknown::Reconcile
            && recovery.resend == Resend::OnePlace;
        Self {
            for_fence,
            for_seal_of_expired: for_fence && lease.expiry_judged_by == ExpiryJudgedBy::Authority,
            for_reconcile: is_asked,
        }
    }

    /// Whether one event waits for another one.
    fn has(self, earlier: (&Event, Option<AttemptId>), later: (&Event, Option<AttemptId>)) -> bool {
        match (earlier.0, later.0) {
            (
                Event::FenceAdvanced { resource, admits: Some(admits), .. },
                Event::TakeoverComplete { resource: other, holder },
            ) => self.for_fence && (resource, admits) == (other, holder),
            (
                Event::FenceAdvanced { resource, admits: None, epoch },
                Event::LeaseEnded { resource: other, holder, cause, .. },
            ) => {
                let waits = match cause {
                    LeaseEnd::Expired => self.for_seal_of_expired,
                    LeaseEnd::Revoked | LeaseEnd::Released => self.for_fence,
                    LeaseEnd::TakenOver => false,
                };
                waits && (resource, *epoch) == (other, holder.epoch)
            }
            (
                Event::Reconciled { operation_id, attempt_id, .. },
                Event::StatusChanged {
                    operation_id: other, from: OperationStatus::Unknown, ..
                },
            ) => self.for_reconcile && operation_id == other && Some(*attempt_id) == later.1,
            _ => false,
        }
    }
}

/// The extreme orders of some lines, as indices.
pub(crate) struct Orders {
    pub(crate) lenient: Vec<usize>,
    /// `None` if only one order is possible.
    pub(crate) strict: Option<Vec<usize>>,
    /// For each line, the lines known to come after it.
    successors: Vec<Vec<usize>>,
}

impl Orders {
    pub(crate) fn of(lines: &[Line], waits: Waits) -> Self {
        let mut sorted: Vec<usize> = (0..lines.len()).collect();
        sorted.sort_by_key(|line| lines[*line].order.get());
        if sorted.is_sorted_by(|one, next| lines[*one].is_before(&lines[*next]) == Some(true)) {
            return Self { lenient: sorted, strict: None, successors: Vec::new() };
        }
        let known = Known::of(lines, waits);
        let (lenient, strict) =
            (known.arrange(lines, Leaning::Lenient), known.arrange(lines, Leaning::Strict));
        Self { lenient, strict: Some(strict), successors: known.waiting }
    }

    /// Returns the lines known to precede `last` in a partial order, followed by `last`.
    pub(crate) fn up_to(&self, last: usize) -> Vec<usize> {
        let mut is_before = vec![false; self.lenient.len()];
        for line in self.lenient.iter().copied().rev() {
            is_before[line] =
                line == last || self.successors[line].iter().any(|next| is_before[*next]);
        }
        self.lenient.iter().copied().filter(|line| is_before[*line]).collect()
    }

    /// Returns the start of an order in which `one` comes shortly before `last`, if it can precede it.
    pub(crate) fn up_to_both(&self, one: usize, last: usize) -> Option<Vec<usize>> {
        let (mut order, mut further) = (self.up_to(last), self.up_to(one));
        if further.contains(&last) {
            return None;
        }
        order.retain(|line| *line != last);
        further.retain(|line| !order.contains(line));
        Some([order, further, vec![last]].concat())
    }
}

/// A partial order of lines.
struct Known {
    /// The number of predecessors of each line.
    awaited: Vec<usize>,
    /// The successors of each line.
    waiting: Vec<Vec<usize>>,
}

impl Known {
    fn of(lines: &[Line], waits: Waits) -> Self {
        let attempts = attempts(lines);
        let events: Vec<_> = lines.iter().map(|line| &line.event).zip(attempts).collect();
        let makes = |earlier: usize, later: usize| {
            makes(events[earlier], events[later].0) || waits.has(events[earlier], events[later])
        };
        let mut known = Self { awaited: Vec::new(), waiting: vec![Vec::new(); lines.len()] };
        for later in 0..lines.len() {
            let mut awaited: Vec<usize> = Vec::new();
            for earlier in 0..lines.len() {
                // A value that was created twice exists from the first time on.
                let is_first = || {
                    let is_same = |other: &&usize| {
                        lines[**other].host == lines[earlier].host
                            && lines[**other].event.kind() == lines[earlier].event.kind()
                    };
                    !awaited.iter().filter(is_same).any(|other| makes(*other, later))
                };
                let is_before = lines[earlier].is_before(&lines[later]);
                if is_before.unwrap_or_else(|| makes(earlier, later) && is_first()) {
                    awaited.push(earlier);
                }
            }
            known.awaited.push(awaited.len());
            for earlier in awaited {
                known.waiting[earlier].push(later);
            }
        }
        known
    }

    fn arrange(&self, lines: &[Line], leaning: Leaning) -> Vec<usize> {
        let with_rank = |line: usize| Reverse((rank(&lines[line].event, leaning), line));
        let mut awaited = self.awaited.clone();
        let is_free = |line: &usize| awaited[*line] == 0;
        let mut free: BinaryHeap<_> = (0..lines.len()).filter(is_free).map(with_rank).collect();
        let mut is_left = vec![true; lines.len()];
        let mut arranged = Vec::with_capacity(lines.len());
        // Contradictory lines form a cycle, which is broken at its first line.
        while let Some(next) = free
            .pop()
            .map(|Reverse((_, line))| line)
            .or_else(|| is_left.iter().position(|is_left| *is_left))
        {
            is_left[next] = false;
            arranged.push(next);
            for line in self.waiting[next].iter().copied() {
                awaited[line] -= 1;
                if awaited[line] == 0 && is_left[line] {
                    free.push(with_rank(line));
                }
            }
        }
        arranged
    }
}

/// Returns the attempt that each status change refers to, by counting the ledger's dispatches. The
/// count says nothing if the log starts after the first.
fn attempts(lines: &[Line]) -> Vec<Option<AttemptId>> {
    let count = |line: &Line| {
        let Event::StatusChanged { operation_id, .. } = &line.event else { return None };
        lines.iter().find(|other| {
            matches!(&other.event, Event::StatusChanged { operation_id: id, from, .. }
                if id == operation_id && *from == OperationStatus::Prepared)
        })?;
        let has_left = |other: &&Line| match &other.event {
            Event::StatusChanged { operation_id: id, to: OperationStatus::Dispatched, .. } => {
                id == operation_id
                    && (other.id() == line.id() || other.is_before(line) == Some(true))
            }
            _ => false,
        };
        u32::try_from(lines.iter().filter(has_left).count()).ok().map(AttemptId)
    };
    lines.iter().map(count).collect()
}

/// Returns whether one event creates a value that the other uses.
fn makes((maker, attempt): (&Event, Option<AttemptId>), user: &Event) -> bool {
    match (maker, user) {
        // Grants carry the authority's own time, whichever host logs them.
        (Event::LeaseGranted { granted_at, .. }, Event::LeaseGranted { granted_at: later, .. }) => {
            granted_at < later && later.unix_ns != u64::MAX
        }
        (Event::LeaseGranted { lease, .. }, user) => {
            used_epoch(user) == Some((&lease.resource, lease.epoch))
        }
        (Event::TakeoverComplete { resource, holder }, user) => {
            written_by(user) == Some((resource, holder))
        }
        (Event::StatusChanged { operation_id, to: OperationStatus::Dispatched, .. }, user) => {
            tried(user) == Some((operation_id, attempt.unwrap_or_default()))
        }
        (
            Event::ApprovalGranted { approval_id, intent_hash },
            Event::ApprovalUsed { approval_id: shown, intent_hash: other, .. },
        ) => (approval_id, intent_hash) == (shown, other),
        (Event::EffectCommitted { receipt, .. }, user) => {
            receipt.version_after != ResourceVersion::default()
                && version(user) == Some((&receipt.resource, receipt.version_after))
        }
        _ => false,
    }
}

/// Returns the resource and holder of a write.
fn written_by(event: &Event) -> Option<(&ResourceId, &Holder)> {
    match event {
        Event::EffectCommitted { receipt, .. } => Some((&receipt.resource, &receipt.holder)),
        Event::EffectRejected { resource, holder, .. } => Some((resource, holder)),
        _ => None,
    }
}

/// Returns the epoch that a destination received.
fn used_epoch(event: &Event) -> Option<(&ResourceId, Epoch)> {
    match event {
        Event::FenceAdvanced { resource, epoch, .. } => Some((resource, *epoch)),
        event => written_by(event).map(|(resource, holder)| (resource, holder.epoch)),
    }
}

/// Returns the attempt of an event. An unnumbered attempt is at least the first.
fn tried(event: &Event) -> Option<(&OperationId, AttemptId)> {
    let attempt_id = match event {
        Event::Dispatched { envelope, .. } | Event::EffectRejected { envelope, .. } => {
            envelope.attempt_id
        }
        Event::EffectCommitted { receipt, .. } => receipt.attempt_id,
        Event::OutcomeUnknown { attempt_id, .. } | Event::Reconciled { attempt_id, .. } => {
            *attempt_id
        }
        _ => return None,
    };
    event.operation_id().map(|id| (id, attempt_id.max(AttemptId(1))))
}

/// Returns the resource version that an event observed.
fn version(event: &Event) -> Option<(&ResourceId, ResourceVersion)> {
    match event {
        Event::EffectCommitted { receipt, .. } => Some((&receipt.resource, receipt.version_before)),
        Event::EffectRejected { resource, version, .. } => Some((resource, *version)),
        Event::OperationCompleted { receipt: Some(receipt), .. } => {
            Some((&receipt.resource, receipt.version_after))
        }
        _ => None,
    }
}

/// Returns the epoch of a lease event or a committed write.
pub(crate) fn epoch(event: &Event) -> Option<Epoch> {
    match event {
        Event::LeaseGranted { lease, .. } | Event::LeaseRenewed { lease } => Some(lease.epoch),
        Event::TakeoverComplete { holder, .. } | Event::LeaseEnded { holder, .. } => {
            Some(holder.epoch)
        }
        Event::FenceAdvanced { epoch, .. } => Some(*epoch),
        Event::EffectCommitted { receipt, .. } => Some(receipt.holder.epoch),
        _ => None,
    }
}

/// Returns the sort key among unordered events. A strict order puts writes of high epochs first.
fn rank(event: &Event, leaning: Leaning) -> (u8, u64) {
    let (stage, epoch) = (stage(event), epoch(event).unwrap_or_default().0);
    match (leaning, event) {
        (Leaning::Lenient, _) => (stage, epoch),
        (Leaning::Strict, Event::EffectCommitted { .. }) => (u8::MAX - stage, u64::MAX - epoch),
        (Leaning::Strict, _) => (u8::MAX - stage, epoch),
    }
}

/// Returns the event's position in a correct run: approvals and claims, effects, conclusions, and
/// then lease changes.
fn stage(event: &Event) -> u8 {
    match event {
        Event::IntentRequested { .. } | Event::ApprovalGranted { .. } => 0,
        Event::OperationClaimed { .. } => 1,
        Event::ApprovalUsed { .. } | Event::IdentityCollision { .. } => 2,
        Event::Dispatched { .. } => 3,
        Event::EffectCommitted { .. }
        | Event::EffectRejected { .. }
        | Event::EffectReplayed { .. }
        | Event::ResourceRecreated { .. }
        | Event::FenceAdvanced { .. } => 4,
        Event::Reconciled { .. } | Event::OutcomeUnknown { .. } => 5,
        Event::StatusChanged { .. } => 6,
        Event::OperationCompleted { .. } => 7,
        Event::IntentAnswered { .. } => 8,
        Event::LeaseGranted { .. }
        | Event::LeaseRenewed { .. }
        | Event::TakeoverComplete { .. }
        | Event::LeaseEnded { .. }
        | Event::LeasesVoided { .. } => 9,
    }
}
