//! After a timeout, an operation's outcome is reconciled before any other step.

use holdover_model::event::{Event, EventKind, OperationStatus, Outcome, Rejection};
use holdover_model::identity::AttemptId;
use holdover_model::role::{Actor, Delay, Message};

use crate::role::cluster::{Cluster, Packet, for_both_designs, is, task, worker};

for_both_designs! {
    a_lost_response_is_reconciled_before_anything_else
    a_lost_request_is_tried_again_under_the_same_operation
    a_closed_attempt_cannot_commit
    a_stale_epoch_takes_precedence_over_a_closed_attempt
    a_reconcile_is_persisted_once
    a_crash_after_dispatch_is_reconciled_by_the_successor
    an_effect_whose_approved_state_is_gone_is_never_sent
    every_message_may_arrive_twice
}

fn one(design: &str) -> Cluster {
    Cluster::new(design, vec![task("one", "routing-rule")])
}

fn has_failed((_, _, message): &Packet) -> bool {
    matches!(message, Message::Settle { status: OperationStatus::FailedBeforeEffect, .. })
}

/// Agent 1 times out on worker A and retries with B.
fn worker_b_takes_over(cluster: &mut Cluster) {
    cluster.retry(1);
    cluster.flow();
    // A still holds the lease, which must expire first.
    cluster.expire_leases();
    cluster.flow();
    cluster.fire(&worker("B"), Delay::Poll);
    cluster.flow();
}

fn a_lost_response_is_reconciled_before_anything_else(design: &str) {
    let mut cluster = one(design);
    cluster.begin(1);
    let lost = cluster.flow_except(is("applied"));
    assert_eq!(lost.len(), 1, "the write committed and its response is lost");
    cluster.fire(&worker("A"), Delay::AttemptTimeout);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::OutcomeUnknown), 1);
    assert_eq!(cluster.count(EventKind::Reconciled), 1);
    assert_eq!(cluster.count(EventKind::Dispatched), 1, "no second attempt");
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
}

fn a_lost_request_is_tried_again_under_the_same_operation(design: &str) {
    let mut cluster = one(design);
    cluster.begin(1);
    let lost = cluster.flow_except(is("apply"));
    cluster.fire(&worker("A"), Delay::AttemptTimeout);
    cluster.flow();
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
    assert_eq!(cluster.entry().attempt_id, AttemptId(2));
    // The first attempt arrives late, and is deduplicated.
    cluster.release(lost);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::EffectCommitted), 1);
    assert_eq!(cluster.count(EventKind::EffectReplayed), 1);
}

fn a_closed_attempt_cannot_commit(design: &str) {
    let mut cluster = one(design);
    cluster.begin(1);
    let late = cluster.flow_except(is("apply"));
    cluster.fire(&worker("A"), Delay::AttemptTimeout);
    // Hold the worker after it learns that there was no effect.
    cluster.flow_except(has_failed);
    assert_eq!(cluster.count(EventKind::Reconciled), 1);
    cluster.release(late);
    cluster.flow_except(has_failed);
    assert_eq!(cluster.count(EventKind::EffectCommitted), 0);
    assert_eq!(cluster.rejections(), [Rejection::AttemptClosed]);
}

/// If it were told only that the attempt is closed, it would retry under the lost lease, and the
/// two workers would close each other's attempts forever.
fn a_stale_epoch_takes_precedence_over_a_closed_attempt(design: &str) {
    let mut cluster = one(design);
    cluster.begin(1);
    let late = cluster.flow_except(is("apply"));
    worker_b_takes_over(&mut cluster);
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed), "by its successor");
    assert_eq!(cluster.entry().attempt_id, AttemptId(2));
    assert_eq!(cluster.count(EventKind::Reconciled), 1, "the successor closed the first attempt");
    cluster.release(late);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::EffectReplayed), 1, "the receipt covers every attempt");

    // The same, before the successor's attempt commits.
    let mut cluster = one(design);
    cluster.begin(1);
    let late = cluster.flow_except(is("apply"));
    cluster.retry(1);
    cluster.flow();
    cluster.expire_leases();
    cluster.flow();
    cluster.fire(&worker("B"), Delay::Poll);
    let _held = cluster.flow_except(is("apply"));
    cluster.release(late);
    cluster.flow();
    assert_eq!(cluster.rejections(), [Rejection::StaleEpoch]);
}

fn a_reconcile_is_persisted_once(design: &str) {
    let mut cluster = one(design);
    cluster.begin(1);
    let late = cluster.flow_except(is("apply"));
    let (operation_id, intent_hash) = cluster.identity();
    let reconcile = |cluster: &mut Cluster, attempt| {
        let (operation_id, attempt_id) = (operation_id.clone(), AttemptId(attempt));
        let before = cluster.records;
        let request = Message::Reconcile { operation_id, intent_hash, attempt_id };
        cluster.deliver(worker("B"), &Actor::Destination, request);
        cluster.records - before
    };
    // Reconciling an earlier attempt does not reopen a later one.
    assert_eq!([2, 2, 1].map(|attempt| reconcile(&mut cluster, attempt)), [1, 0, 0]);
    for (from, to, message) in late {
        cluster.deliver(from, &to, message);
    }
    assert_eq!(cluster.rejections(), [Rejection::AttemptClosed]);
    let mut cluster = one(design);
    cluster.begin(1);
    cluster.flow();
    assert_eq!(reconcile(&mut cluster, 2), 0, "a committed operation needs no record");
}

fn a_crash_after_dispatch_is_reconciled_by_the_successor(design: &str) {
    let mut cluster = one(design);
    cluster.begin(1);
    cluster.flow_except(is("applied"));
    cluster.restart(&worker("A"));
    worker_b_takes_over(&mut cluster);
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
    assert_eq!(cluster.count(EventKind::EffectCommitted), 1);
    assert_eq!(cluster.count(EventKind::Reconciled), 1);
}

fn an_effect_whose_approved_state_is_gone_is_never_sent(design: &str) {
    let mut cluster =
        Cluster::new(design, vec![task("one", "routing-rule"), task("two", "routing-rule")]);
    cluster.begin(1);
    cluster.begin(2);
    // Both agents read the same version, and the second request is held back.
    let held =
        cluster.flow_except(|(_, to, message)| *to == worker("B") && message.kind() == "perform");
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
    cluster.release(held);
    cluster.flow();
    assert_eq!(cluster.outcome(2), Some(Outcome::Failed));
    assert_eq!(cluster.rule().version.version.0, 1);
    let never_sent = cluster
        .events
        .iter()
        .any(|event| matches!(event, Event::StatusChanged { to: OperationStatus::NeverSent, .. }));
    assert!(never_sent);
}

fn every_message_may_arrive_twice(design: &str) {
    let mut cluster =
        Cluster::new(design, vec![task("one", "routing-rule"), task("two", "webhook")]);
    cluster.begin(1);
    cluster.begin(2);
    while let Some((from, to, message)) = cluster.in_flight.pop_front() {
        cluster.deliver(from.clone(), &to, message.clone());
        cluster.deliver(from, &to, message);
        if cluster.in_flight.is_empty() {
            cluster.take_internal_step();
        }
    }
    assert_eq!(cluster.count(EventKind::EffectCommitted), 2);
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
    assert_eq!(cluster.outcome(2), Some(Outcome::Committed));
}
