//! Receipts that a log lacks, and that its later receipts imply.
//!
//! A destination can replay only an effect that it has stored, and a ledger can change the status
//! only of an operation that it has claimed. Such a step has happened by the time of the later
//! receipt, and is placed just before it. That is the worst case: an effect that is not stale then
//! was not stale earlier.

use std::collections::BTreeSet;

use super::{InvariantId, Monitor, Violation};
use crate::design::guarantee::Guarantee;
use crate::event::{Event, EventKind};
use crate::receipt::Receipt;
use crate::resource::ResourceVersion;

/// What the implied receipts of a log change.
#[derive(Default)]
pub(super) struct Implications {
    /// The violations that they undo.
    pub(super) settled: Vec<Violation>,
    /// The invariants that an implied effect may have broken.
    pub(super) undecided: BTreeSet<InvariantId>,
}

impl Implications {
    pub(super) fn of(log: &[Event], guarantee: Guarantee) -> Self {
        let implied = implied_receipts(log);
        if implied.is_empty() {
            return Self::default();
        }
        let has_effect =
            implied.iter().any(|(_, event)| event.kind() == EventKind::EffectCommitted);
        let mut completed = log.to_vec();
        for (index, event) in implied.into_iter().rev() {
            completed.insert(index, event);
        }
        let logged = violations_in(log, guarantee);
        let remaining = violations_in(&completed, guarantee);
        // These are not certain, because the time of an implied step is unknown.
        let new = remaining.iter().filter(|violation| !logged.contains(violation));
        let mut undecided: BTreeSet<_> = new.map(|violation| violation.invariant).collect();
        let mut settled = Vec::new();
        if undecided.is_empty() {
            settled.extend(logged.into_iter().filter(|violation| !remaining.contains(violation)));
        }
        if has_effect {
            // A replay does not say which version its write expected.
            undecided.insert(InvariantId::NoLostUpdate);
        } else {
            // The dispatch without a claim remains a doubt.
            undecided.clear();
        }
        Self { settled, undecided }
    }
}

/// Each implied receipt, after the index of the receipt that implies it.
fn implied_receipts(log: &[Event]) -> Vec<(usize, Event)> {
    let mut claimed = BTreeSet::new();
    let mut effects = Vec::new();
    for event in log {
        if let Event::OperationClaimed { operation_id, .. } = event {
            claimed.insert(operation_id);
        } else if let Event::EffectCommitted { receipt, .. } = event {
            effects.push(receipt);
        }
    }
    let mut implied = Vec::new();
    for (index, event) in log.iter().enumerate() {
        if let Event::EffectReplayed { receipt, .. } = event
            && !effects.iter().any(|known| may_be_same(known, receipt))
        {
            effects.push(receipt);
            implied
                .push((index, Event::EffectCommitted { receipt: receipt.clone(), expected: None }));
        }
        if let Event::StatusChanged { operation_id, .. } = event
            && claimed.insert(operation_id)
        {
            let mut own = log.iter().filter(|other| other.operation_id() == Some(operation_id));
            implied.extend(own.find_map(claim_of_dispatch).map(|claim| (index, claim)));
        }
    }
    implied
}

/// A system need not log versions.
fn may_be_same(effect: &Receipt, other: &Receipt) -> bool {
    let versions = [effect.version_after, other.version_after];
    effect.operation_id == other.operation_id
        && (versions[0] == versions[1] || versions.contains(&ResourceVersion::default()))
}

/// The violations of a log that has ended, and lacks no receipt.
fn violations_in(log: &[Event], guarantee: Guarantee) -> Vec<Violation> {
    let mut monitor = Monitor::new(guarantee);
    let mut violations: Vec<_> = log.iter().flat_map(|event| monitor.observe_each(event)).collect();
    violations.extend(monitor.settling.unsettled());
    violations
}

fn claim_of_dispatch(event: &Event) -> Option<Event> {
    let Event::Dispatched { envelope, resource, .. } = event else { return None };
    Some(Event::OperationClaimed {
        operation_id: envelope.operation_id.clone(),
        intent_hash: envelope.intent_hash,
        resource: resource.clone(),
    })
}
