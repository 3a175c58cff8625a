//! An operation's lifecycle in the ledger: claim, approval, dispatch, settlement and expiry.

use holdover_model::event::{Event, EventKind, OperationStatus, Outcome, Rejection};
use holdover_model::identity::AttemptId;
use holdover_model::receipt::Receipt;
use holdover_model::role::agent::Task;
use holdover_model::role::{Actor, Answer, Delay, Message, Signal};

use crate::role::cluster::{Cluster, Packet, is, task, worker};

fn one(design: &str) -> Cluster {
    Cluster::new(design, vec![task("one", "routing-rule")])
}

/// The statuses that operations went through, in order.
fn statuses(cluster: &Cluster) -> Vec<OperationStatus> {
    let to = |event: &Event| match event {
        Event::StatusChanged { to, .. } => Some(*to),
        _ => None,
    };
    cluster.events.iter().filter_map(to).collect()
}

fn committed(cluster: &Cluster) -> Receipt {
    cluster.entry().receipt.clone().expect("committed")
}

#[test]
fn an_operation_is_prepared_then_dispatched_then_committed() {
    let mut cluster = one("push-before-ready");
    cluster.begin(1);
    let claim = cluster.flow_except(is("claim"));
    assert_eq!(cluster.ledger().entries().count(), 0);
    assert!(!cluster.worker("A").is_idle());
    cluster.release(claim);
    let dispatch = cluster.flow_except(is("dispatch"));
    assert_eq!(cluster.entry().status, OperationStatus::Prepared);
    assert_eq!(cluster.entry().attempt_id, AttemptId(0), "there is no attempt yet");
    cluster.release(dispatch);
    let apply = cluster.flow_except(is("apply"));
    assert_eq!(cluster.entry().status, OperationStatus::Dispatched, "before the write is sent");
    assert_eq!(cluster.entry().attempt_id, AttemptId(1));
    cluster.release(apply);
    cluster.flow();
    assert_eq!(statuses(&cluster), [OperationStatus::Dispatched, OperationStatus::Committed]);
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
    assert!(cluster.worker("A").is_idle());
}

/// Reports an attempt's outcome for the only operation, and returns its new status.
fn settled(
    cluster: &mut Cluster,
    attempt_id: AttemptId,
    status: OperationStatus,
    receipt: Option<Receipt>,
) -> OperationStatus {
    let (operation_id, intent_hash) = cluster.identity();
    let settle = Message::Settle { operation_id, intent_hash, attempt_id, status, receipt };
    cluster.deliver(worker("A"), &Actor::Ledger, settle);
    cluster.entry().status
}

/// Nothing was dispatched, so there is no outcome to settle.
#[test]
fn a_prepared_operation_settles_only_as_blocked() {
    use OperationStatus::{Blocked, Committed, Dispatched, FailedBeforeEffect, Prepared, Unknown};
    let mut cluster = one("push-before-ready");
    cluster.begin(1);
    cluster.flow_except(is("dispatch"));
    for (status, becomes) in [
        (Committed, Prepared),
        (FailedBeforeEffect, Prepared),
        (Unknown, Prepared),
        (Dispatched, Prepared),
        (Blocked, Blocked),
        (Committed, Blocked),
    ] {
        assert_eq!(settled(&mut cluster, AttemptId(0), status, None), becomes, "after {status:?}");
    }
}

#[test]
fn closing_requires_the_latest_attempt() {
    let mut cluster = one("push-before-ready");
    cluster.begin(1);
    cluster.flow_except(is("apply"));
    let failed = OperationStatus::FailedBeforeEffect;
    assert_eq!(settled(&mut cluster, AttemptId(1), failed, None), failed);
    let (operation_id, intent_hash) = cluster.identity();
    for (attempt_id, is_closed) in [(AttemptId(0), false), (AttemptId(1), true)] {
        let close = Message::Close { operation_id: operation_id.clone(), intent_hash, attempt_id };
        cluster.deliver(worker("A"), &Actor::Ledger, close.clone());
        assert_eq!(cluster.entry().is_closed, is_closed, "after {attempt_id}");
        let records = cluster.records;
        cluster.deliver(worker("A"), &Actor::Ledger, close);
        assert_eq!(cluster.records, records, "closing is idempotent");
    }
}

/// A ledger that compares only operation ids accepts a late success.
#[test]
fn a_failure_is_final_if_attempts_are_distinguished() {
    use OperationStatus::{Committed, FailedBeforeEffect, Unknown};
    for (design, becomes) in
        [("push-before-ready", FailedBeforeEffect), ("completion-by-id", Committed)]
    {
        let mut done = one(design);
        done.begin(1);
        done.flow();
        let mut cluster = one(design);
        cluster.begin(1);
        cluster.flow_except(is("apply"));
        for (status, receipt, becomes) in [
            (FailedBeforeEffect, None, FailedBeforeEffect),
            (Unknown, None, FailedBeforeEffect),
            (Committed, Some(committed(&done)), becomes),
        ] {
            let is = settled(&mut cluster, AttemptId(1), status, receipt);
            assert_eq!(is, becomes, "{design}: after {status:?}");
        }
    }
}

#[test]
fn a_crash_of_the_ledger_at_any_step_forgets_nothing() {
    for lost in ["claim", "entry", "dispatch", "may-dispatch", "settle"] {
        let mut cluster = one("push-before-ready");
        cluster.begin(1);
        cluster.flow_except(is(lost));
        let entries = |cluster: &Cluster| {
            let entries = cluster.ledger().entries();
            entries.map(|(id, entry)| (id.clone(), entry.clone())).collect::<Vec<_>>()
        };
        let before = entries(&cluster);
        cluster.restart(&Actor::Ledger);
        assert_eq!(entries(&cluster), before, "{lost}");
        cluster.fire(&worker("A"), Delay::Resend);
        cluster.flow();
        assert_eq!(cluster.outcome(1), Some(Outcome::Committed), "{lost}");
        assert_eq!(cluster.count(EventKind::OperationClaimed), 1, "{lost}");
        assert_eq!(cluster.count(EventKind::EffectCommitted), 1, "{lost}");
    }
}

#[test]
fn a_retry_requires_reconciliation() {
    let mut cluster = one("push-before-ready");
    cluster.begin(1);
    cluster.flow_except(is("apply"));
    let (operation_id, intent_hash) = cluster.identity();
    let again = |cluster: &mut Cluster| {
        for after in [AttemptId(0), AttemptId(1)] {
            let operation_id = operation_id.clone();
            let dispatch = Message::Dispatch { operation_id, intent_hash, after };
            cluster.deliver(worker("B"), &Actor::Ledger, dispatch);
            let (.., answer) = cluster.in_flight.pop_back().expect("the role responds");
            assert_eq!(answer.kind(), "entry", "the dispatch is not permitted");
        }
    };
    assert_eq!(cluster.entry().status, OperationStatus::Dispatched);
    again(&mut cluster);
    cluster.fire(&worker("A"), Delay::AttemptTimeout);
    cluster.flow_except(is("reconcile"));
    assert_eq!(cluster.entry().status, OperationStatus::Unknown);
    again(&mut cluster);
    assert_eq!(cluster.count(EventKind::Dispatched), 1);
}

#[test]
fn an_approval_for_another_intent_blocks_dispatch() {
    let shown = Task { is_approved: false, ..task("one", "routing-rule") };
    let mut cluster = Cluster::new("push-before-ready", vec![shown]);
    cluster.begin(1);
    cluster.flow();
    assert_eq!(cluster.outcome(1), Some(Outcome::Blocked));
    assert_eq!(cluster.entry().status, OperationStatus::Blocked);
    assert_eq!(cluster.count(EventKind::ApprovalUsed), 0);
    assert_eq!(cluster.count(EventKind::Dispatched), 0);
}

#[test]
fn an_approval_covers_all_attempts_of_one_operation() {
    let shared =
        |step, resource| Task { approval_id: "approval-552".into(), ..task(step, resource) };
    let tasks = vec![shared("one", "routing-rule"), shared("two", "webhook")];
    let mut cluster = Cluster::new("push-before-ready", tasks);
    cluster.begin(1);
    cluster.flow_except(is("apply"));
    cluster.fire(&worker("A"), Delay::AttemptTimeout);
    cluster.flow();
    assert_eq!(committed(&cluster).attempt_id, AttemptId(2));
    assert_eq!(cluster.count(EventKind::ApprovalUsed), 1, "once for both attempts");

    // The approval stays used after a crash.
    cluster.restart(&Actor::Ledger);
    cluster.begin(2);
    cluster.flow();
    assert_eq!(cluster.outcome(2), Some(Outcome::Blocked));
    assert_eq!(cluster.count(EventKind::ApprovalUsed), 1);
    assert_eq!(cluster.count(EventKind::EffectCommitted), 1);
}

/// The counterpart of the previous test, with reusable approvals.
#[test]
#[should_panic(expected = "approval-bound")]
fn a_reusable_approval_covers_two_operations() {
    let shared =
        |step, resource| Task { approval_id: "approval-552".into(), ..task(step, resource) };
    let tasks = vec![shared("one", "routing-rule"), shared("two", "webhook")];
    let mut cluster = Cluster::new("reusable-approval", tasks);
    cluster.begin(1);
    cluster.flow();
    cluster.begin(2);
    cluster.flow();
}

#[test]
fn no_receipt_satisfies_another_workers_completion_check() {
    let tasks = vec![task("one", "routing-rule"), task("two", "webhook")];
    let mut cluster = Cluster::new("push-before-ready", tasks);
    cluster.begin(1);
    cluster.flow();
    let receipt = committed(&cluster);
    cluster.begin(2);
    cluster.flow_except(is("apply"));
    let (id, entry) =
        cluster.ledger().entries().find(|(id, _)| **id != receipt.operation_id).unwrap();
    let (operation_id, intent_hash) = (id.clone(), entry.intent.hash());
    let status = |cluster: &Cluster| cluster.ledger().entry(&operation_id).unwrap().status;

    // A's receipt is offered in turn to B, to the ledger and to B's agent.
    let applied =
        Message::Applied { intent_hash, attempt_id: AttemptId(1), receipt: receipt.clone() };
    cluster.deliver(Actor::Destination, &worker("B"), applied);
    cluster.flow();
    assert_eq!(status(&cluster), OperationStatus::Dispatched);
    let settle = Message::Settle {
        operation_id: operation_id.clone(),
        intent_hash,
        attempt_id: AttemptId(1),
        status: OperationStatus::Committed,
        receipt: Some(receipt.clone()),
    };
    cluster.deliver(worker("B"), &Actor::Ledger, settle);
    cluster.flow();
    assert_eq!(status(&cluster), OperationStatus::Dispatched);
    let answer = Answer::Committed(Some(receipt));
    let answered = Message::Answered { intent_hash, answer };
    cluster.deliver(worker("B"), &Actor::Agent("agent-2".into()), answered);
    assert_eq!(cluster.outcome(2), None);
    assert_eq!(cluster.count(EventKind::OperationCompleted), 1);
}

/// Commits an operation, expires its records, and repeats its request. Also returns its original
/// write.
fn retried_after_it_is_forgotten(design: &str) -> (Cluster, Packet) {
    // The write is unconditional, so only its id can prevent a duplicate.
    let issue_invoice = Task { is_conditional: false, ..task("one", "routing-rule") };
    let mut cluster = Cluster::new(design, vec![issue_invoice]);
    cluster.begin(1);
    let perform = cluster.flow_except(is("perform"));
    cluster.release(perform.clone());
    let apply = cluster.flow_except(is("apply"));
    cluster.release(apply.clone());
    cluster.flow();
    let operation_id = committed(&cluster).operation_id;
    for actor in [Actor::Ledger, Actor::Destination] {
        cluster.signal(&actor, Signal::Forget(operation_id.clone()));
    }
    let (agent, _, perform) = perform.into_iter().next().expect("a request");
    cluster.deliver(agent, &worker("B"), perform);
    let write = apply.into_iter().next().expect("a write");
    (cluster, write)
}

#[test]
fn an_expired_key_is_refused_and_not_run_again() {
    let (mut cluster, (from, to, write)) = retried_after_it_is_forgotten("expired-token-refused");
    let answers = cluster.flow_except(is("answered"));
    let [(.., Message::Answered { answer: Answer::Blocked, .. })] = &answers[..] else {
        panic!("{answers:?}")
    };
    cluster.deliver(from, &to, write);
    assert_eq!(cluster.rejections(), [Rejection::AttemptClosed], "by the destination, too");
    assert_eq!(cluster.count(EventKind::OperationClaimed), 1);
    assert_eq!(cluster.count(EventKind::Dispatched), 1);
    assert_eq!(cluster.count(EventKind::EffectCommitted), 1);
    assert_eq!(cluster.rule().version.version.0, 1);
}

#[test]
fn a_retained_key_is_answered_from_its_receipt() {
    let (mut cluster, (from, to, write)) = retried_after_it_is_forgotten("push-before-ready");
    let receipt = committed(&cluster);
    let answers = cluster.flow_except(is("answered"));
    let [(.., Message::Answered { answer: Answer::Committed(Some(returned)), .. })] = &answers[..]
    else {
        panic!("{answers:?}")
    };
    assert_eq!(*returned, receipt);
    cluster.deliver(from, &to, write);
    assert_eq!(cluster.rejections(), []);
    assert_eq!(cluster.count(EventKind::EffectReplayed), 1);
    assert_eq!(cluster.count(EventKind::EffectCommitted), 1);
}

/// The counterpart of the previous tests, in which an expired key counts as new.
#[test]
#[should_panic(expected = "at-most-one-effect")]
fn a_pruned_key_is_run_again() {
    let (mut cluster, _) = retried_after_it_is_forgotten("pruned-key");
    cluster.flow();
}

#[test]
fn the_destination_records_only_propagated_ids() {
    for (design, is_propagated) in [("push-before-ready", true), ("id-dropped-at-gateway", false)] {
        let mut cluster = one(design);
        cluster.begin(1);
        cluster.flow();
        let id = committed(&cluster).operation_id;
        assert_eq!(cluster.destination().remembered(&id).is_some(), is_propagated, "{design}");
    }
}
