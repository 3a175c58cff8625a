//! Worker crashes during an operation.

use std::collections::{BTreeMap, BTreeSet};

use holdover_model::event::{Event, EventKind, OperationStatus};
use holdover_model::identity::{AttemptId, OperationId};
use holdover_model::intent::IntentHash;
use holdover_model::role::{Actor, Message};

use super::tenure::arrived;
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

pub(super) fn situations() -> [Situation; 2] {
    let claimed = SightKind::Event(EventKind::OperationClaimed);
    let status = SightKind::Event(EventKind::StatusChanged);
    let dispatched = SightKind::Event(EventKind::Dispatched);
    [
        Situation::new(
            "crash-between-prepared-and-dispatched",
            "A worker crashes after claiming an operation and before dispatching it.",
            Prepared::default,
        )
        .from("such a crash must leave a recoverable journal entry")
        .watching(&[claimed, status, SightKind::Shown, SightKind::Down]),
        Situation::new(
            "crash-between-dispatched-and-reply",
            "A worker crashes after dispatching a mutation and before learning its outcome.",
            Dispatched::default,
        )
        .from("a request that may have been sent must be reconciled")
        .watching(&[dispatched, SightKind::Shown, SightKind::Down]),
    ]
}

#[derive(Default)]
struct Prepared {
    /// The workers that have claimed each intent.
    claimants: BTreeMap<IntentHash, BTreeSet<String>>,
    /// Operations that are claimed but not yet dispatched.
    prepared: BTreeMap<OperationId, IntentHash>,
}

impl Detector for Prepared {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Shown { what, .. } => {
                if let Some((Actor::Worker(worker), Message::Claim { intent, .. })) = arrived(what)
                {
                    let claimants = self.claimants.entry(intent.hash()).or_default();
                    claimants.insert(worker.as_str().to_owned());
                }
            }
            Sight::Event(record) => match record.event.known() {
                Some(Event::OperationClaimed { operation_id, intent_hash, .. }) => {
                    self.prepared.insert(operation_id.clone(), *intent_hash);
                }
                Some(Event::StatusChanged {
                    operation_id,
                    from: OperationStatus::Prepared,
                    ..
                }) => {
                    self.prepared.remove(operation_id);
                }
                _ => {}
            },
            Sight::Down { host, .. } => {
                return self.prepared.values().any(|intent| {
                    self.claimants.get(intent).is_some_and(|claimants| claimants.contains(host))
                });
            }
            _ => {}
        }
        false
    }
}

#[derive(Default)]
struct Dispatched {
    /// The latest attempt without a response, by worker and intent.
    unanswered: BTreeMap<(String, IntentHash), AttemptId>,
}

impl Detector for Dispatched {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Event(record) => {
                if let Some(Event::Dispatched { envelope, .. }) = record.event.known() {
                    let key = (record.host.to_string(), envelope.intent_hash);
                    self.unanswered.insert(key, envelope.attempt_id);
                }
            }
            Sight::Shown { host, what, .. } => {
                if let Some((
                    _,
                    Message::Applied { intent_hash, attempt_id, .. }
                    | Message::Rejected { intent_hash, attempt_id, .. }
                    | Message::Reconciled { intent_hash, attempt_id, .. },
                )) = arrived(what)
                {
                    let key = (host.to_owned(), *intent_hash);
                    if self.unanswered.get(&key).is_some_and(|latest| latest <= attempt_id) {
                        self.unanswered.remove(&key);
                    }
                }
            }
            Sight::Down { host, .. } => {
                return self.unanswered.keys().any(|(worker, _)| worker == host);
            }
            _ => {}
        }
        false
    }
}
