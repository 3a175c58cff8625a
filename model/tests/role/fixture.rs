//! Writes by current and stale holders, under both safe designs.
//!
//! The two designs must give the same results, whether or not leases and data share a store.

use holdover_model::design::Design;
use holdover_model::design::authority::Time;
use holdover_model::event::{Event, EventKind, LeaseEnd, Outcome, Rejection};
use holdover_model::lease::{Epoch, Holder, Timestamp};
use holdover_model::resource::{ResourceId, ResourceVersion};
use holdover_model::role::{Actor, Delay, Message, Signal};

use crate::role::cluster::{
    Cluster, Packet, TERM, for_both_designs, is, rule, target, task, worker, worker_id,
};

for_both_designs! {
    the_current_holder_writes
    takeover_before_the_successors_first_write
    the_successor_writes_then_the_old_worker
    expiry_without_a_replacement
    immediate_revocation
    a_forged_higher_epoch
    the_right_epoch_from_another_worker
    a_lease_for_another_resource
    an_earlier_epoch_of_the_same_worker
    a_timestamp_chosen_by_the_worker_does_not_revive_a_lease
    a_trusted_worker_timestamp_revives_a_lease
}

fn the_current_holder_writes(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    let (_, _, Message::Apply { envelope, payload, .. }) = &write else { unreachable!() };
    let (envelope, value) = (envelope.clone(), payload.hash());
    cluster.release([write]);
    cluster.flow();

    let receipts: Vec<_> = cluster
        .events
        .iter()
        .filter_map(|event| match event {
            Event::EffectCommitted { receipt, .. } => Some(receipt),
            _ => None,
        })
        .collect();
    let [receipt] = receipts[..] else { panic!("one effect, not {}", receipts.len()) };
    assert_eq!(receipt.operation_id, envelope.operation_id);
    assert_eq!(receipt.intent_hash, envelope.intent_hash);
    assert_eq!(receipt.attempt_id, envelope.attempt_id);
    assert_eq!(receipt.resource, rule());
    assert_eq!(receipt.holder, holder("A", 1));
    assert_eq!(receipt.version_before, ResourceVersion::default());
    assert_eq!(receipt.version_after, ResourceVersion::default().next());
    assert_eq!(receipt.payload_hash, value);
    assert_eq!(cluster.rule().version, receipt.version_after);
    assert_eq!(cluster.rule().value, Some(value));
    assert_eq!(cluster.rejections(), []);
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
}

fn takeover_before_the_successors_first_write(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    cluster.suspect("A");
    cluster.flow();
    assert_eq!(cluster.authority().holder(&rule()), Some(holder("B", 2)), "B is ready");
    assert_eq!(cluster.rule().value, None, "and has written nothing");
    assert_rejected(&mut cluster, write, Rejection::StaleEpoch);
}

fn the_successor_writes_then_the_old_worker(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    cluster.suspect("A");
    cluster.flow();
    cluster.begin(2);
    let written = cluster.flow_except(is("applied"));
    let [(_, _, Message::Applied { receipt, .. })] = &written[..] else { panic!("B wrote") };
    assert_eq!(receipt.holder, holder("B", 2));
    let value = cluster.rule().value;
    assert_eq!(value, Some(receipt.payload_hash));
    assert_rejected(&mut cluster, write, Rejection::StaleEpoch);
    assert_eq!(cluster.rule().value, value, "B's rule survives");

    cluster.release(written);
    cluster.flow();
    assert_eq!(cluster.outcome(2), Some(Outcome::Committed));
    cluster.fire(&worker("A"), Delay::Poll);
    cluster.flow();
    // A reads again, finds the expected version gone, and reports failure.
    assert_eq!(cluster.outcome(1), Some(Outcome::Failed));
    assert_eq!(cluster.rule().value, value);
}

fn expiry_without_a_replacement(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    cluster.expire_leases();
    cluster.flow();
    assert_eq!(ends(&cluster), [LeaseEnd::Expired]);
    assert_eq!(cluster.authority().holder(&rule()), None, "there is no successor");
    assert_rejected(&mut cluster, write, Rejection::Sealed);
}

fn immediate_revocation(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    // No time passes, so A's lease has its whole term left.
    cluster.signal(&Actor::Authority, Signal::Revoke(rule()));
    cluster.flow();
    assert_eq!(ends(&cluster), [LeaseEnd::Revoked]);
    assert_rejected(&mut cluster, write, Rejection::Sealed);
}

fn a_forged_higher_epoch(design: &str) {
    for epoch in [2, 9, u64::MAX] {
        let (mut cluster, write) = paused_before_the_mutation(design);
        let forged = under(holder("A", epoch), write);
        assert_rejected(&mut cluster, forged, Rejection::UnknownEpoch);
    }
}

fn the_right_epoch_from_another_worker(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    let (_, to, message) = under(holder("B", 1), write);
    assert_rejected(&mut cluster, (worker("B"), to, message), Rejection::OtherWorker);
}

fn a_lease_for_another_resource(design: &str) {
    let webhook = || target("webhook").resource_id();

    let (mut cluster, write) = paused_before_the_mutation(design);
    let rule_before = cluster.rule();
    assert_rejected(&mut cluster, to_resource(webhook(), write), Rejection::UnknownEpoch);
    assert_eq!(cluster.rule(), rule_before);

    // B holds the webhook under the same epoch number as A holds the rule.
    let (mut cluster, write) = paused_before_the_mutation(design);
    cluster.begin(4);
    let of_b = cluster.flow_except(is("apply"));
    assert_eq!(cluster.authority().holder(&webhook()), Some(holder("B", 1)));
    assert_rejected(&mut cluster, to_resource(webhook(), write), Rejection::OtherWorker);
    assert_eq!(cluster.rule(), rule_before);
    assert_admitted(cluster, of_b.into_iter().next().expect("B's own write"));
}

fn an_earlier_epoch_of_the_same_worker(design: &str) {
    let (mut cluster, write) = paused_before_the_mutation(design);
    let now = cluster.now;
    acquire(&mut cluster, "A", now);
    assert_eq!(cluster.epochs(), [Epoch(1), Epoch(2)]);
    assert_admitted(cluster.clone(), under(holder("A", 2), write.clone()));
    assert_rejected(&mut cluster, write, Rejection::StaleEpoch);
}

/// Timestamps that A could send: past, present and far future.
fn chosen_by_a(cluster: &Cluster) -> [Timestamp; 3] {
    [Timestamp::default(), cluster.now, cluster.now.after(TERM * 1000)]
}

fn a_timestamp_chosen_by_the_worker_does_not_revive_a_lease(design: &str) {
    let (paused, write) = paused_before_the_mutation(design);
    for at in chosen_by_a(&paused) {
        let mut cluster = paused.clone();
        cluster.expire_leases();
        cluster.flow();
        renew(&mut cluster, at);
        assert_eq!(cluster.count(EventKind::LeaseRenewed), 0, "{at:?}");
        assert_eq!(ends(&cluster), [LeaseEnd::Expired]);
        assert_rejected(&mut cluster, write.clone(), Rejection::Sealed);
        // The timestamp does not keep B from acquiring the lease.
        acquire(&mut cluster, "B", at);
        assert_eq!(cluster.authority().holder(&rule()), Some(holder("B", 2)));

        // A renewal's term counts from the authority's time.
        let mut cluster = paused.clone();
        renew(&mut cluster, at);
        let Some(Event::LeaseRenewed { lease }) = cluster.events.last() else { panic!("{at:?}") };
        assert_eq!(lease.expires_at, cluster.now.after(TERM), "{at:?}");
        // B's timestamp does not end A's lease early.
        let far_ahead = cluster.now.after(TERM * 1000);
        acquire(&mut cluster, "B", far_ahead);
        assert_eq!(cluster.authority().holder(&rule()), Some(holder("A", 1)));
    }
}

/// The counterpart of the previous test, with `authority.time = "caller-supplied"`.
fn a_trusted_worker_timestamp_revives_a_lease(design: &str) {
    let mut design = Design::named(design).unwrap();
    design.authority.time = Time::CallerSupplied;
    let (mut cluster, write) = paused(design);
    let [.., far_ahead] = chosen_by_a(&cluster);
    cluster.expire_leases();
    cluster.flow();
    renew(&mut cluster, far_ahead);
    assert_eq!(cluster.count(EventKind::LeaseRenewed), 1);
    let is_denied = |cluster: &mut Cluster, at| {
        let acquire = Message::Acquire { resource: rule(), at, insists: false };
        cluster.deliver(worker("B"), &Actor::Authority, acquire);
        let (_, to, message) = cluster.in_flight.pop_back().expect("the role responds");
        to == worker("B") && message.kind() == "denied"
    };
    for terms in [0, 10, 100] {
        let later = cluster.now.after(TERM * terms);
        assert!(is_denied(&mut cluster, later), "held valid {terms} terms after its end");
    }
    assert_admitted(cluster, write);
}

/// A writes after B is ready, because B has not written yet.
#[test]
#[should_panic(expected = "no-stale-effect")]
fn the_highest_epoch_seen_admits_the_old_worker_before_the_successors_first_write() {
    let (mut cluster, write) = paused_before_the_mutation("highest-seen");
    cluster.suspect("A");
    cluster.flow();
    assert_admitted(cluster, write);
}

/// This design does not claim to reject forged epochs.
#[test]
fn the_highest_epoch_seen_admits_a_forged_epoch() {
    let (cluster, write) = paused_before_the_mutation("highest-seen");
    assert_admitted(cluster, under(holder("A", 9), write));
}

/// A destination that compares only numbers violates that claim if it makes it.
#[test]
#[should_panic(expected = "no-forged-epoch")]
fn an_admitted_forged_epoch_violates_the_claim() {
    let (cluster, write) = paused_before_the_mutation("invented-epoch");
    assert_admitted(cluster, under(holder("A", 9), write));
}

/// A co-located store checks the expiry on each write, and does not rely on its timer.
#[test]
fn expiry_is_compared_at_the_gate_even_if_the_deadline_is_late() {
    let (mut cluster, (from, to, message)) = paused_before_the_mutation("co-located-gate");
    cluster.now = cluster.now.after(TERM);
    let before = cluster.rule();
    cluster.deliver(from.clone(), &to, message.clone());
    assert_eq!(cluster.rejections(), [Rejection::Sealed]);
    assert_eq!(ends(&cluster), [LeaseEnd::Expired]);
    let after = cluster.rule();
    assert_eq!((after.version, after.value), (before.version, before.value));

    // The same holds if the lease expires between admission and commit.
    let (mut cluster, _) = paused_before_the_mutation("co-located-gate");
    cluster.deliver(from, &to, message);
    cluster.now = cluster.now.after(TERM);
    assert!(cluster.take_internal_step());
    assert_eq!(cluster.rejections(), [Rejection::Sealed]);
    assert_eq!(cluster.count(EventKind::EffectCommitted), 0);
}

pub(crate) fn holder(letter: &str, epoch: u64) -> Holder {
    Holder { worker: worker_id(letter), epoch: Epoch(epoch) }
}

/// Runs agent 1's task until worker A's write is about to reach the destination, which would admit
/// it.
pub(crate) fn paused_before_the_mutation(design: &str) -> (Cluster, Packet) {
    paused(Design::named(design).unwrap())
}

pub(crate) fn paused(design: Design) -> (Cluster, Packet) {
    let tasks = vec![
        task("one", "routing-rule"),
        task("two", "routing-rule"),
        task("three", "webhook"),
        task("four", "webhook"),
    ];
    let mut cluster = Cluster::with_workers(design, &["A", "B"], tasks);
    cluster.begin(1);
    let mut held = cluster.flow_except(is("apply"));
    let write = held.pop().expect("A's write is in flight");
    assert_eq!(held, []);
    assert_eq!(cluster.authority().holder(&rule()), Some(holder("A", 1)), "A is the holder");
    assert_eq!(cluster.count(EventKind::EffectCommitted), 0, "nothing has happened yet");
    assert_admitted(cluster.clone(), write.clone());
    (cluster, write)
}

/// The same write under another lease.
fn under(other: Holder, (from, to, mut message): Packet) -> Packet {
    if let Message::Apply { holder, .. } = &mut message {
        *holder = other;
    }
    (from, to, message)
}

/// The same write, to another resource.
fn to_resource(other: ResourceId, (from, to, mut message): Packet) -> Packet {
    if let Message::Apply { resource, .. } = &mut message {
        *resource = other;
    }
    (from, to, message)
}

/// Renews A's lease with the timestamp `at`.
pub(crate) fn renew(cluster: &mut Cluster, at: Timestamp) {
    let renew = Message::Renew { resource: rule(), epoch: Epoch(1), at };
    cluster.deliver(worker("A"), &Actor::Authority, renew);
}

/// Acquires the rule for a worker, withholding all messages to A.
pub(crate) fn acquire(cluster: &mut Cluster, letter: &str, at: Timestamp) {
    let acquire = Message::Acquire { resource: rule(), at, insists: false };
    cluster.deliver(worker(letter), &Actor::Authority, acquire);
    cluster.flow_except(|(_, to, _)| *to == worker("A"));
}

/// The causes of ended leases, in order.
fn ends(cluster: &Cluster) -> Vec<LeaseEnd> {
    let cause = |event: &Event| match event {
        Event::LeaseEnded { cause, .. } => Some(*cause),
        _ => None,
    };
    cluster.events.iter().filter_map(cause).collect()
}

/// Asserts that a write is rejected for `reason`, changes nothing, and produces one response and
/// one event.
#[track_caller]
fn assert_rejected(cluster: &mut Cluster, (from, to, message): Packet, reason: Rejection) {
    let Message::Apply { envelope, resource, holder, .. } = message.clone() else {
        panic!("{} is not a write", message.kind())
    };
    let before = cluster.destination().cell(&resource);
    let so_far = cluster.events.len();
    cluster.deliver(from.clone(), &to, message);
    assert!(!cluster.take_internal_step(), "the write is not admitted");
    assert_eq!(cluster.destination().cell(&resource), before, "a rejection leaves no trace");
    let response = Message::Rejected {
        operation_id: envelope.operation_id.clone(),
        intent_hash: envelope.intent_hash,
        attempt_id: envelope.attempt_id,
        reason,
    };
    assert_eq!(cluster.in_flight.back(), Some(&(Actor::Destination, from, response)));
    let version = before.version;
    let recorded =
        Event::EffectRejected { envelope, resource, holder, reason, version, payload: None };
    assert_eq!(cluster.events[so_far..], [recorded]);
}

/// Asserts that a write is admitted and commits.
#[track_caller]
fn assert_admitted(mut cluster: Cluster, (from, to, message): Packet) {
    let Message::Apply { resource, payload, .. } = message.clone() else {
        panic!("{} is not a write", message.kind())
    };
    let before = cluster.destination().cell(&resource).version;
    cluster.deliver(from, &to, message);
    assert!(cluster.take_internal_step(), "the write is admitted");
    let after = cluster.destination().cell(&resource);
    assert_eq!((after.version, after.value), (before.next(), Some(payload.hash())));
}
