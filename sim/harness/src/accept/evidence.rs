//! Evidence for an acceptance review: rejected writes, collisions and unresolved operations.

use std::collections::BTreeMap;

use holdover_events::event::{Event, OperationStatus};
use holdover_events::identity::OperationId;
use holdover_events::receipt::CollisionReceipt;
use serde::Serialize;

use crate::run::Run;

/// The most collisions and unresolved operations listed. All of them are counted.
const KEPT: usize = 20;

/// The evidence collected from one or more runs.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Evidence {
    /// The number of rejected writes, by reason.
    pub rejected: BTreeMap<&'static str, u64>,
    /// The number of times that an operation id named two intents.
    pub collisions: u64,
    /// The first collisions.
    pub collision_receipts: Vec<Collision>,
    /// The number of operations whose outcome was still unknown at the end.
    pub unresolved: u64,
    /// The first unresolved operations.
    pub unresolved_operations: Vec<Unresolved>,
}

/// An operation id that named two intents.
#[derive(Clone, Debug, Serialize)]
pub struct Collision {
    /// The name of the run.
    pub run: String,
    /// The receipt.
    pub receipt: CollisionReceipt,
}

/// An operation whose outcome was never determined.
#[derive(Clone, Debug, Serialize)]
pub struct Unresolved {
    /// The name of the run.
    pub run: String,
    /// The operation.
    pub operation_id: OperationId,
    /// The last status that the ledger reported, if any.
    pub status: Option<OperationStatus>,
}

/// Whether this status determines the operation's outcome.
fn is_resolved(status: OperationStatus) -> bool {
    use OperationStatus::{
        Blocked, Committed, Dispatched, FailedBeforeEffect, NeverSent, Prepared, Unknown,
    };
    match status {
        Committed | FailedBeforeEffect | NeverSent => true,
        Prepared | Dispatched | Unknown | Blocked => false,
    }
}

impl Evidence {
    /// Collects the evidence of one run.
    pub fn of(run: &Run, name: &str) -> Self {
        let mut evidence = Self::default();
        let mut unknown = BTreeMap::new();
        let mut statuses = BTreeMap::new();
        for record in &run.records {
            let Some(event) = record.event.known() else { continue };
            match event {
                Event::EffectRejected { reason, .. } => {
                    *evidence.rejected.entry(reason.as_str()).or_default() += 1;
                }
                Event::IdentityCollision { receipt } => {
                    evidence.collisions += 1;
                    let receipt = receipt.clone();
                    evidence.collision_receipts.push(Collision { run: name.to_owned(), receipt });
                }
                Event::OutcomeUnknown { operation_id, attempt_id } => {
                    let latest = unknown.entry(operation_id.clone()).or_default();
                    *latest = (*attempt_id).max(*latest);
                }
                Event::Reconciled { operation_id, .. }
                    if unknown.get(operation_id).is_some_and(|open| event.reconciles(*open)) =>
                {
                    unknown.remove(operation_id);
                }
                Event::StatusChanged { operation_id, to, .. } => {
                    statuses.insert(operation_id.clone(), *to);
                }
                _ => {}
            }
        }
        evidence.unresolved_operations = unknown
            .into_keys()
            .map(|operation_id| {
                let status = statuses.get(&operation_id).copied();
                Unresolved { run: name.to_owned(), operation_id, status }
            })
            .filter(|one| !one.status.is_some_and(is_resolved))
            .collect();
        evidence.unresolved = evidence.unresolved_operations.len() as u64;
        evidence.cut();
        evidence
    }

    /// Merges the evidence of another run.
    pub fn add(&mut self, other: Self) {
        for (reason, count) in other.rejected {
            *self.rejected.entry(reason).or_default() += count;
        }
        self.collisions += other.collisions;
        self.collision_receipts.extend(other.collision_receipts);
        self.unresolved += other.unresolved;
        self.unresolved_operations.extend(other.unresolved_operations);
        self.cut();
    }

    fn cut(&mut self) {
        self.collision_receipts.truncate(KEPT);
        self.unresolved_operations.truncate(KEPT);
    }
}

#[cfg(test)]
mod tests {

    use holdover_events::identity::AttemptId;

    use super::*;
    use crate::random::Seed;

    #[test]
    fn a_collision_keeps_its_receipt() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                let receipt = serde_json::from_value(serde_json::json!({
                    "conflicting_operation_id": "payment-1",
                    "first_intent_hash": format!("sha256:{}", "1".repeat(64)),
                    "second_intent_hash": format!("sha256:{}", "2".repeat(64)),
                    "first_target": "invoice-1",
                    "second_target": "invoice-2",
                    "dispatch_blocked": true,
                    "decision": "human_review_required",
                }));
                holdover_engine::emit(Event::IdentityCollision { receipt: receipt.unwrap() });
            });
        });
        // Two invoices were paid as `payment-1`.
        let evidence = Evidence::of(&shop.sweep().run_seed(Seed(7)), "seed 7");
        let collision = &evidence.collision_receipts[0];
        assert_eq!(collision.run, "seed 7");
        assert_eq!(collision.receipt.conflicting_operation_id.as_str(), "payment-1");
    }

    #[test]
    fn unresolved_operations_add_up() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                let (operation_id, attempt_id) = ("payment-1".into(), AttemptId(1));
                holdover_engine::emit(Event::OutcomeUnknown { operation_id, attempt_id });
            });
        });
        // The buyer does not know whether `payment-1` was taken.
        let (sweep, mut all) = (shop.sweep(), Evidence::default());
        for seed in 0..3 {
            all.add(Evidence::of(&sweep.run_seed(Seed(seed)), &format!("seed {seed}")));
        }
        assert_eq!(all.unresolved, 3);
    }
}
