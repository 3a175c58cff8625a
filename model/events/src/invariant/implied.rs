//! Receipts that a log lacks, and that its later receipts imply.
//!
//! A destination can replay only an effect that it has stored, and a ledger can change the status
//! only of an operation that it has claimed. Such a step has happened by the time of the later
//! receipt, and is placed just before it. That is the worst case: an effect that is not stale then
//! was not stale earlier.

use std::collections::BTreeSet;

use crate::event::{Event, EventKind};

/// The log with its implied receipts, if it has any.
pub(super) fn complete(log: &[Event]) -> Option<Vec<Event>> {
    let steps = log.iter().filter_map(|event| Some((event.kind(), event.operation_id()?)));
    let mut known: BTreeSet<_> = steps.collect();
    // A replay does not say which version its write expected.
    let has_conditional_write =
        log.iter().any(|event| matches!(event, Event::EffectCommitted { expected: Some(_), .. }));
    let mut completed = Vec::new();
    for event in log {
        if let Event::EffectReplayed { receipt, .. } = event
            && !has_conditional_write
            && known.insert((EventKind::EffectCommitted, &receipt.operation_id))
        {
            completed.push(Event::EffectCommitted { receipt: receipt.clone(), expected: None });
        }
        if let Event::StatusChanged { operation_id, .. } = event
            && known.insert((EventKind::OperationClaimed, operation_id))
        {
            let mut own = log.iter().filter(|other| other.operation_id() == Some(operation_id));
            completed.extend(own.find_map(claim_of_dispatch));
        }
        completed.push(event.clone());
    }
    (completed.len() > log.len()).then_some(completed)
}

fn claim_of_dispatch(event: &Event) -> Option<Event> {
    let Event::Dispatched { envelope, resource, .. } = event else { return None };
    Some(Event::OperationClaimed {
        operation_id: envelope.operation_id.clone(),
        intent_hash: envelope.intent_hash,
        resource: resource.clone(),
    })
}
