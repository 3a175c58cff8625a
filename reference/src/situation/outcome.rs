//! Unknown outcomes.

use std::collections::BTreeSet;

use holdover_model::event::{Event, EventKind};
use holdover_model::identity::OperationId;

use super::tenure::DECISIONS;
use crate::checklist::{Try, decided};
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

pub(super) fn situations() -> [Situation; 5] {
    let unknown = SightKind::Event(EventKind::OutcomeUnknown);
    let reconciled = SightKind::Event(EventKind::Reconciled);
    let all = [&DECISIONS[..], &[unknown, reconciled]].concat();
    [
        Situation::new(
            "response-lost-after-commit",
            "An effect commits, but its worker times out waiting for the response.",
            || Unanswered::new(true),
        )
        .from("release checklist, `lose-the-write-response`")
        .watching(&all),
        Situation::new(
            "request-lost-before-commit",
            "A worker times out, and reconciliation finds that the destination never decided its \
             write.",
            || Unanswered::new(false),
        )
        .from("a timeout does not reveal whether a write committed")
        .watching(&all),
        Situation::new(
            "unknown-reconciled-to-committed",
            "Reconciliation of an unknown outcome finds a committed effect.",
            || Reconciled::new(true),
        )
        .from("reconciliation must determine the outcome before a retry")
        .watching(&[unknown, reconciled]),
        Situation::new(
            "unknown-reconciled-to-not-committed",
            "Reconciliation of an unknown outcome finds that the attempt has not committed and \
             never will.",
            || Reconciled::new(false),
        )
        .from("an error response does not show whether an effect occurred")
        .watching(&[unknown, reconciled]),
        Situation::new(
            "retry-answered-from-receipt",
            "A write of a committed operation arrives again and is answered from its receipt.",
            || {
                |sight: &Sight<'_>| {
                    matches!(sight, Sight::Event(record)
                    if matches!(record.event.known(), Some(Event::EffectReplayed { .. })))
                }
            },
        )
        .from("several attempts must amount to one operation at the destination")
        .watching(&[SightKind::Event(EventKind::EffectReplayed)]),
    ]
}

/// Detects an attempt that times out, with or without having committed.
struct Unanswered {
    is_committed: bool,
    committed: BTreeSet<Try>,
    decided: BTreeSet<Try>,
    unknown: BTreeSet<Try>,
}

impl Unanswered {
    fn new(is_committed: bool) -> Self {
        Self {
            is_committed,
            committed: BTreeSet::new(),
            decided: BTreeSet::new(),
            unknown: BTreeSet::new(),
        }
    }
}

impl Detector for Unanswered {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        let Sight::Event(record) = sight else { return false };
        if let Some(key) = record.event.known().and_then(decided) {
            if matches!(record.event.known(), Some(Event::EffectCommitted { .. })) {
                self.committed.insert(key.clone());
            }
            self.decided.insert(key);
        }
        match record.event.known() {
            Some(Event::OutcomeUnknown { operation_id, attempt_id }) => {
                let key = (operation_id.clone(), *attempt_id);
                let has_committed = self.committed.contains(&key);
                self.unknown.insert(key);
                self.is_committed && has_committed
            }
            Some(Event::Reconciled { operation_id, attempt_id, committed: false }) => {
                let key = (operation_id.clone(), *attempt_id);
                !self.is_committed && self.unknown.contains(&key) && !self.decided.contains(&key)
            }
            _ => false,
        }
    }
}

/// Detects the reconciliation of an unknown outcome.
struct Reconciled {
    is_committed: bool,
    unknown: BTreeSet<OperationId>,
}

impl Reconciled {
    fn new(is_committed: bool) -> Self {
        Self { is_committed, unknown: BTreeSet::new() }
    }
}

impl Detector for Reconciled {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        let Sight::Event(record) = sight else { return false };
        match record.event.known() {
            Some(Event::OutcomeUnknown { operation_id, .. }) => {
                self.unknown.insert(operation_id.clone());
                false
            }
            Some(Event::Reconciled { operation_id, committed, .. }) => {
                *committed == self.is_committed && self.unknown.contains(operation_id)
            }
            _ => false,
        }
    }
}
