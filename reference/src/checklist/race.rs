//! Rows about racing claims of operation ids.

use std::collections::{BTreeMap, BTreeSet};

use holdover_engine::world::Sight;
use holdover_harness::row::{Judge, Verdict};
use holdover_model::event::{Event, OperationStatus};
use holdover_model::identity::OperationId;
use holdover_model::intent::{Intent, IntentHash, SealedIntent};

use super::arrival::Claims;
use super::open_cases::OpenCases;

/// The number of different intents that must be claimed in one millisecond.
const CONCURRENT_MIN: usize = 4;

/// Concurrent different intents keep different ids, from claim to receipt.
#[derive(Default)]
pub(super) struct Different {
    arriving: Claims,
    millisecond: u64,
    together: BTreeSet<IntentHash>,
    /// The intents that agents requested, which excludes forged ones.
    requested: BTreeSet<IntentHash>,
    claimed: BTreeSet<IntentHash>,
    names: BTreeMap<OperationId, IntentHash>,
    cases: BTreeSet<IntentHash>,
    wrong: Option<String>,
}

impl Different {
    fn name(&mut self, operation_id: &OperationId, intent_hash: IntentHash) {
        let first = *self.names.entry(operation_id.clone()).or_insert(intent_hash);
        self.compare(operation_id, first, intent_hash);
    }

    fn compare(&mut self, operation_id: &OperationId, first: IntentHash, second: IntentHash) {
        if first != second && self.requested.contains(&first) && self.requested.contains(&second) {
            self.wrong.get_or_insert_with(|| {
                format!("{operation_id} names two intents: {first:?} and {second:?}")
            });
        }
    }
}

impl Judge for Different {
    fn sees(&mut self, sight: &Sight<'_>) {
        if let Some(claim) = self.arriving.next(sight) {
            if claim.at_ns / 1_000_000 != self.millisecond {
                self.millisecond = claim.at_ns / 1_000_000;
                self.together.clear();
            }
            if self.requested.contains(&claim.intent_hash) {
                self.together.insert(claim.intent_hash);
            }
            if self.together.len() >= CONCURRENT_MIN {
                self.cases.extend(&self.together);
            }
        }
        let Sight::Event(record) = sight else { return };
        match record.event.known() {
            Some(Event::IntentRequested { intent_hash, .. }) => {
                self.requested.insert(*intent_hash);
            }
            Some(Event::OperationClaimed { operation_id, intent_hash, .. }) => {
                self.claimed.insert(*intent_hash);
                self.name(operation_id, *intent_hash);
            }
            Some(Event::Dispatched { envelope, .. }) => {
                self.name(&envelope.operation_id, envelope.intent_hash);
            }
            Some(Event::OperationCompleted { operation_id, intent_hash, receipt, .. }) => {
                self.name(operation_id, *intent_hash);
                if let Some(receipt) = receipt {
                    self.compare(&receipt.operation_id, receipt.intent_hash, *intent_hash);
                }
            }
            Some(Event::IdentityCollision { receipt }) => {
                let (first, second) = (receipt.first_intent_hash, receipt.second_intent_hash);
                self.compare(&receipt.conflicting_operation_id, first, second);
            }
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        match &self.wrong {
            _ if self.cases.is_empty() => Verdict::NotExercised,
            Some(what) => Verdict::Wrong(what.clone()),
            None if self.cases.is_subset(&self.claimed) => Verdict::Right,
            None => Verdict::Open,
        }
    }
}

/// Concurrent identical claims converge on one id.
#[derive(Default)]
pub(super) struct Identical {
    arriving: Claims,
    claims: BTreeMap<IntentHash, usize>,
    operations: BTreeMap<IntentHash, OperationId>,
    /// Intents whose operation is no longer `Prepared`.
    dispatched: BTreeSet<IntentHash>,
    cases: OpenCases<IntentHash>,
}

impl Judge for Identical {
    fn sees(&mut self, sight: &Sight<'_>) {
        if let Some(claim) = self.arriving.next(sight)
            && !self.dispatched.contains(&claim.intent_hash)
        {
            let claims = self.claims.entry(claim.intent_hash).or_default();
            *claims += 1;
            if *claims > 1 {
                self.cases.open(claim.intent_hash);
            }
        }
        let Sight::Event(record) = sight else { return };
        match record.event.known() {
            Some(Event::OperationClaimed { operation_id, intent_hash, .. }) => {
                let first = self.operations.entry(*intent_hash).or_insert(operation_id.clone());
                if first != operation_id {
                    // This fails even if the first operation was already dispatched.
                    self.cases.open(*intent_hash);
                    self.cases.fail(intent_hash, || {
                        format!("{intent_hash:?} was given two ids: {first} and {operation_id}")
                    });
                }
            }
            Some(Event::StatusChanged {
                operation_id, from: OperationStatus::Prepared, ..
            }) => {
                let intents: Vec<_> = self
                    .operations
                    .iter()
                    .filter(|(_, id)| *id == operation_id)
                    .map(|(intent, _)| *intent)
                    .collect();
                for intent in intents {
                    self.dispatched.insert(intent);
                    self.cases.pass(&intent);
                }
            }
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}

/// Whether two intents differ only in their payload.
fn differ_only_in_payload(one: &Intent, other: &Intent) -> bool {
    one != other && Intent { payload_hash: other.payload_hash, ..one.clone() } == *other
}

/// An id that is claimed with a changed payload is blocked before dispatch.
#[derive(Default)]
pub(super) struct ChangedPayload {
    arriving: Claims,
    ledger: Option<String>,
    intents: BTreeMap<IntentHash, SealedIntent>,
    operations: BTreeMap<OperationId, IntentHash>,
    collided: BTreeSet<OperationId>,
    changed: BTreeSet<IntentHash>,
    cases: OpenCases<OperationId>,
}

impl Judge for ChangedPayload {
    fn sees(&mut self, sight: &Sight<'_>) {
        if let Some(claim) = self.arriving.next(sight)
            && let Some(intent) = claim.intent
        {
            self.ledger = Some(claim.host.to_owned());
            if let Some(id) = claim.proposal
                && let Some(first) = self.operations.get(id).and_then(|h| self.intents.get(h))
                && differ_only_in_payload(first.record(), intent.record())
                && !self.collided.contains(id)
            {
                self.changed.insert(intent.hash());
                self.cases.open(id.clone());
            }
            self.intents.entry(intent.hash()).or_insert_with(|| intent.clone());
        }
        match sight {
            // A crash may lose the claims that had arrived.
            Sight::Down { host, .. } if self.ledger.as_deref() == Some(*host) => {
                self.cases.discard_if(|_| true);
            }
            Sight::Event(record) => match record.event.known() {
                Some(Event::OperationClaimed { operation_id, intent_hash, .. }) => {
                    self.operations.insert(operation_id.clone(), *intent_hash);
                }
                Some(Event::IdentityCollision { receipt }) => {
                    let id = &receipt.conflicting_operation_id;
                    self.collided.insert(id.clone());
                    if receipt.dispatch_blocked {
                        self.cases.pass(id);
                    } else {
                        self.cases.fail(id, || {
                            format!(
                                "the collision on {id} was recorded but did not block the \
                                 operation"
                            )
                        });
                    }
                }
                Some(Event::StatusChanged {
                    operation_id,
                    to: OperationStatus::Dispatched,
                    ..
                }) => {
                    self.cases.fail(operation_id, || {
                        format!(
                            "{operation_id} was dispatched although it also names another payload"
                        )
                    });
                }
                Some(Event::Dispatched { envelope, .. })
                    if self.changed.contains(&envelope.intent_hash) =>
                {
                    let id = &envelope.operation_id;
                    self.cases.open(id.clone());
                    self.cases.fail(id, || format!("the changed payload was dispatched as {id}"));
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}

/// An operation whose worker crashes before dispatch resumes under the same id.
#[derive(Default)]
pub(super) struct Recoverable {
    arriving: Claims,
    claimants: BTreeMap<IntentHash, BTreeSet<String>>,
    prepared: BTreeMap<OperationId, IntentHash>,
    cases: OpenCases<OperationId>,
}

impl Judge for Recoverable {
    fn sees(&mut self, sight: &Sight<'_>) {
        if let Some(claim) = self.arriving.next(sight)
            && let Some(from) = claim.from
        {
            let claimants = self.claimants.entry(claim.intent_hash).or_default();
            claimants.insert(from.to_owned());
        }
        match sight {
            Sight::Down { host, .. } => {
                for (operation_id, intent) in &self.prepared {
                    if self.claimants.get(intent).is_some_and(|all| all.contains(*host)) {
                        self.cases.open(operation_id.clone());
                    }
                }
            }
            Sight::Event(record) => match record.event.known() {
                Some(Event::OperationClaimed { operation_id, intent_hash, .. }) => {
                    let earlier = self.prepared.iter().find(|(_, intent)| *intent == intent_hash);
                    if let Some((earlier, _)) = earlier
                        && earlier != operation_id
                    {
                        self.cases.fail(earlier, || {
                            format!(
                                "after a crash, {earlier} was abandoned and claimed again as \
                                 {operation_id}"
                            )
                        });
                    }
                    self.prepared.insert(operation_id.clone(), *intent_hash);
                }
                Some(Event::StatusChanged {
                    operation_id,
                    from: OperationStatus::Prepared,
                    ..
                }) => {
                    self.prepared.remove(operation_id);
                    self.cases.pass(operation_id);
                }
                _ => {}
            },
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.cases.verdict()
    }
}
