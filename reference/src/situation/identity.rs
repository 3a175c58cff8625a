//! Concurrent claims and reused ids.

use std::collections::{BTreeMap, BTreeSet};

use holdover_model::event::{Event, EventKind, OperationStatus};
use holdover_model::identity::OperationId;
use holdover_model::intent::{IntentHash, SealedIntent};
use holdover_model::role::Message;

use super::tenure::arrived;
use crate::stack::Change;
use holdover_engine::world::{Sight, SightKind};
use holdover_harness::situation::{Detector, Situation};

const CLAIMS_MIN: usize = 4;

/// Claims within this window are concurrent: a retry is never sent so soon.
const CONCURRENT_WITHIN_NS: u64 = 20_000_000;

const RACE: &str = "id allocation can be correct in isolation and still race";

pub(super) fn situations() -> Vec<Situation> {
    let claimed = SightKind::Event(EventKind::OperationClaimed);
    let status = SightKind::Event(EventKind::StatusChanged);
    let mut situations = vec![
        Situation::new(
            "many-claims-of-one-intent",
            "Four or more claims of one intent reach the ledger within 20 ms, before it is \
             dispatched.",
            OneIntent::default,
        )
        .from(RACE)
        .watching(&[claimed, status, SightKind::Shown]),
        Situation::new(
            "many-claims-in-one-millisecond",
            "Claims of four or more different intents reach the ledger in the same millisecond.",
            DifferentIntents::default,
        )
        .from(RACE)
        .watching(&[SightKind::Shown]),
    ];
    situations.extend(Change::ALL.iter().map(|change| {
        Situation::new(
            &format!("operation-id-reused-with-changed-{change}"),
            &format!(
                "An operation id is claimed again for an intent that differs only in its \
                      {change}."
            ),
            || Reused::new(*change),
        )
        .from("an id must not be reusable for a modified intent")
        .watching(&[claimed, SightKind::Shown])
    }));
    situations
}

#[derive(Default)]
struct OneIntent {
    /// The arrival times of each intent's claims.
    claims: BTreeMap<IntentHash, Vec<u64>>,
    operations: BTreeMap<OperationId, IntentHash>,
    /// Intents whose operation is no longer `Prepared`.
    dispatched: BTreeSet<IntentHash>,
}

impl Detector for OneIntent {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Shown { at_ns, what, .. } => {
                let Some((_, Message::Claim { intent, .. })) = arrived(what) else { return false };
                if self.dispatched.contains(&intent.hash()) {
                    return false;
                }
                let claims = self.claims.entry(intent.hash()).or_default();
                claims.retain(|earlier_ns| at_ns - earlier_ns <= CONCURRENT_WITHIN_NS);
                claims.push(at_ns);
                claims.len() >= CLAIMS_MIN
            }
            Sight::Event(record) => {
                match record.event.known() {
                    Some(Event::OperationClaimed { operation_id, intent_hash, .. }) => {
                        self.operations.insert(operation_id.clone(), *intent_hash);
                    }
                    Some(Event::StatusChanged {
                        operation_id,
                        from: OperationStatus::Prepared,
                        ..
                    }) => {
                        self.dispatched.extend(self.operations.get(operation_id));
                    }
                    _ => {}
                }
                false
            }
            _ => false,
        }
    }
}

#[derive(Default)]
struct DifferentIntents {
    millisecond: u64,
    intents: BTreeSet<IntentHash>,
}

impl Detector for DifferentIntents {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        let Sight::Shown { at_ns, what, .. } = *sight else { return false };
        let Some((_, Message::Claim { intent, .. })) = arrived(what) else { return false };
        if at_ns / 1_000_000 != self.millisecond {
            self.millisecond = at_ns / 1_000_000;
            self.intents.clear();
        }
        self.intents.insert(intent.hash());
        self.intents.len() >= CLAIMS_MIN
    }
}

/// Detects an id that is claimed again with a changed intent.
struct Reused {
    change: Change,
    /// A list suffices: it is searched only when a claim proposes an id, which is rare.
    claims: Vec<SealedIntent>,
    operations: Vec<(OperationId, IntentHash)>,
}

impl Reused {
    fn new(change: Change) -> Self {
        Self { change, claims: Vec::new(), operations: Vec::new() }
    }

    fn named_by(&self, id: &OperationId) -> Option<&SealedIntent> {
        let (_, hash) = self.operations.iter().find(|(operation_id, _)| operation_id == id)?;
        self.claims.iter().find(|claim| claim.hash() == *hash)
    }
}

impl Detector for Reused {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        match *sight {
            Sight::Event(record) => {
                if let Some(Event::OperationClaimed { operation_id, intent_hash, .. }) =
                    record.event.known()
                {
                    self.operations.push((operation_id.clone(), *intent_hash));
                }
                false
            }
            Sight::Shown { what, .. } => {
                let Some((_, Message::Claim { intent, proposal, .. })) = arrived(what) else {
                    return false;
                };
                let first = proposal.as_ref().and_then(|id| self.named_by(id));
                let is_reached = first.is_some_and(|first| {
                    self.change.is_all_that_differs(first.record(), intent.record())
                });
                self.claims.push(intent.clone());
                is_reached
            }
            _ => false,
        }
    }
}
