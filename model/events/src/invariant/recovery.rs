//! Recovery invariants: unknown-stays-unknown and durable-evidence.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::design::guarantee::Guarantee;
use crate::event::{Event, OperationStatus, Outcome};
use crate::identity::{AttemptId, OperationId};
use crate::intent::IntentHash;
use crate::invariant::violation::Violations;
use crate::invariant::{InvariantId, Subject};
use crate::unordered;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub(super) struct Recovery {
    guarantee: Guarantee,
    #[serde(default)]
    attempts: BTreeMap<OperationId, Attempts>,
    /// Operations whose latest attempt is reconciled, until the ledger records the result.
    #[serde(serialize_with = "unordered::serialize")]
    reconciled: BTreeSet<OperationId>,
    /// Operations whose outcome the ledger has recorded.
    #[serde(serialize_with = "unordered::serialize")]
    settled: BTreeSet<OperationId>,
    /// The committed operations and their intents.
    effects: BTreeMap<OperationId, IntentHash>,
    /// Operations that the ledger recorded as failed.
    #[serde(serialize_with = "unordered::serialize")]
    failed: BTreeSet<OperationId>,
    #[serde(serialize_with = "unordered::serialize")]
    given_up: BTreeSet<IntentHash>,
}

/// Lower bounds on the number of an operation's latest attempt. A status change has no number, and
/// a log may start after the first attempt.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
struct Attempts {
    /// The number of dispatches that the ledger has recorded.
    recorded: AttemptId,
    /// The same, or the highest number in an event.
    latest: AttemptId,
}

impl Recovery {
    pub(super) fn new(guarantee: Guarantee) -> Self {
        Self {
            guarantee,
            attempts: BTreeMap::new(),
            reconciled: BTreeSet::new(),
            settled: BTreeSet::new(),
            effects: BTreeMap::new(),
            failed: BTreeSet::new(),
            given_up: BTreeSet::new(),
        }
    }

    pub(super) fn observe(&mut self, event: &Event, found: &mut Violations) {
        self.judge(event, found);
        if !self.guarantee.definite_outcomes {
            found.0.retain(|violation| violation.invariant != InvariantId::UnknownStaysUnknown);
        }
    }

    fn judge(&mut self, event: &Event, found: &mut Violations) {
        match event {
            Event::Dispatched { envelope, .. } => {
                self.attempted(&envelope.operation_id, envelope.attempt_id);
            }
            Event::OutcomeUnknown { operation_id, attempt_id } => {
                self.attempted(operation_id, *attempt_id);
            }
            Event::Reconciled { operation_id, attempt_id, committed } => {
                let latest = self.latest(operation_id);
                if !self.settled.contains(operation_id) && event.reconciles(latest) {
                    self.attempted(operation_id, *attempt_id);
                    self.reconciled.insert(operation_id.clone());
                }
                if !committed && self.effects.contains_key(operation_id) {
                    let explanation = format!(
                        "{operation_id} took effect, but the destination reports no effect"
                    );
                    found.add(InvariantId::DurableEvidence, of(operation_id), explanation);
                }
            }
            Event::StatusChanged { operation_id, from, to } => {
                self.status(operation_id, *from, *to, found);
            }
            Event::EffectCommitted { receipt, .. } => {
                let (operation_id, intent_hash) = (&receipt.operation_id, receipt.intent_hash);
                self.effects.insert(operation_id.clone(), intent_hash);
                if self.failed.contains(operation_id) || self.given_up.contains(&intent_hash) {
                    let explanation =
                        format!("{operation_id} took effect after it was recorded as failed");
                    found.add(InvariantId::UnknownStaysUnknown, of(operation_id), explanation);
                }
            }
            Event::OperationCompleted { operation_id, receipt: None, .. } => {
                let explanation = format!("{operation_id} was completed without a receipt");
                found.add(InvariantId::UnknownStaysUnknown, of(operation_id), explanation);
            }
            Event::IntentAnswered { intent_hash, outcome: Outcome::Failed } => {
                self.given_up.insert(*intent_hash);
                if let Some((operation_id, _)) =
                    self.effects.iter().find(|(_, effect)| *effect == intent_hash)
                {
                    let explanation = format!(
                        "{operation_id} took effect, but its client was told that it failed"
                    );
                    let subject = Subject { intents: vec![*intent_hash], ..of(operation_id) };
                    found.add(InvariantId::UnknownStaysUnknown, subject, explanation);
                }
            }
            _ => {}
        }
    }

    fn latest(&self, operation_id: &OperationId) -> AttemptId {
        self.attempts.get(operation_id).map_or_default(|attempts| attempts.latest)
    }

    /// Takes note of an attempt that the ledger may not have recorded.
    fn attempted(&mut self, operation_id: &OperationId, attempt_id: AttemptId) {
        if attempt_id > self.latest(operation_id) {
            self.attempts.entry(operation_id.clone()).or_default().latest = attempt_id;
            self.reconciled.remove(operation_id);
        }
    }

    fn status(
        &mut self,
        operation_id: &OperationId,
        from: OperationStatus,
        to: OperationStatus,
        found: &mut Violations,
    ) {
        use OperationStatus::{Blocked, Dispatched, FailedBeforeEffect, NeverSent, Unknown};
        if from == OperationStatus::Prepared {
            // A ledger that has forgotten an operation counts from 1 again.
            self.attempts.remove(operation_id);
        }
        match to {
            Dispatched => {
                let attempts = self.attempts.entry(operation_id.clone()).or_default();
                attempts.recorded = attempts.recorded.next();
                attempts.latest = attempts.latest.max(attempts.recorded);
                self.failed.remove(operation_id);
            }
            FailedBeforeEffect | NeverSent => {
                self.failed.insert(operation_id.clone());
            }
            _ => {}
        }
        if to.is_settled() {
            self.settled.insert(operation_id.clone());
        } else {
            self.settled.remove(operation_id);
        }
        let was_reconciled = match to {
            Unknown => self.reconciled.contains(operation_id),
            _ => self.reconciled.remove(operation_id),
        };
        let explanation = if matches!(to, FailedBeforeEffect | NeverSent)
            && self.effects.contains_key(operation_id)
        {
            format!("{operation_id} took effect but was recorded as {}", to.as_str())
        } else if from == Unknown && to != Blocked && !was_reconciled {
            format!(
                "{operation_id} went from unknown to {} without a reconcile of its latest attempt",
                to.as_str()
            )
        } else {
            return;
        };
        found.add(InvariantId::UnknownStaysUnknown, of(operation_id), explanation);
    }
}

fn of(operation_id: &OperationId) -> Subject {
    Subject { operations: vec![operation_id.clone()], ..Subject::default() }
}
