//! Takeovers, renewals and restarts. The stale worker's write itself is tested in `fixture`.

use std::time::Duration;

use holdover_model::design::Design;
use holdover_model::design::authority::Renew;
use holdover_model::design::lease::{ExpiryJudgedBy, OnLateGrant, Renewal};
use holdover_model::event::{Event, EventKind, LeaseEnd, Outcome, Rejection};
use holdover_model::lease::{Epoch, Lease};
use holdover_model::role::{Actor, Delay, Message, Signal};

use crate::role::cluster::{Cluster, Packet, TERM, for_both_designs, is, rule, task, worker};
use crate::role::fixture::{acquire, holder, paused, paused_before_the_mutation, renew};

for_both_designs! {
    the_fence_advances_before_the_takeover_is_complete
    advancing_the_fence_aborts_an_admitted_write
    an_authority_restart_revives_no_old_lease
    an_authority_that_was_restored_declares_all_leases_void_once
}

fn the_fence_advances_before_the_takeover_is_complete(design: &str) {
    let (mut cluster, _) = paused_before_the_mutation(design);
    cluster.suspect("A");
    cluster.flow();
    let position = |wanted: &dyn Fn(&Event) -> bool| cluster.events.iter().position(wanted);
    let fenced = position(&|event| matches!(event, Event::FenceAdvanced { epoch: Epoch(2), .. }));
    let complete = position(
        &|event| matches!(event, Event::TakeoverComplete { holder, .. } if holder.epoch == Epoch(2)),
    );
    assert!(fenced.unwrap() < complete.unwrap());
}

fn advancing_the_fence_aborts_an_admitted_write(design: &str) {
    let (mut cluster, (from, to, message)) = paused_before_the_mutation(design);
    cluster.deliver(from, &to, message);
    assert_eq!(cluster.rejections(), [], "the write is pending");
    cluster.suspect("A");
    while let Some((from, to, message)) = cluster.in_flight.pop_front() {
        cluster.deliver(from, &to, message);
    }
    assert_eq!(cluster.rejections()[0], Rejection::StaleEpoch);
    assert_eq!(cluster.rule().value, None);
}

fn an_authority_that_was_restored_declares_all_leases_void_once(design: &str) {
    let mut cluster = Cluster::new(design, vec![task("one", "routing-rule")]);
    cluster.begin(1);
    cluster.flow();
    for _ in 0..2 {
        cluster.signal(&Actor::Authority, Signal::Restored(1));
        cluster.flow();
        assert_eq!(cluster.count(EventKind::LeasesVoided), 1);
    }
}

fn an_authority_restart_revives_no_old_lease(design: &str) {
    let (mut cluster, (from, to, message)) = paused_before_the_mutation(design);
    cluster.suspect("A");
    cluster.flow();
    cluster.restart(&Actor::Authority);
    cluster.flow();
    assert_eq!(cluster.authority().tenure(&rule()).last_epoch, Epoch(2));
    cluster.deliver(from, &to, message);
    assert_eq!(cluster.rejections(), [Rejection::StaleEpoch]);
    // The next epoch is new.
    let acquire = Message::Acquire { resource: rule(), at: cluster.now, insists: false };
    cluster.deliver(worker("B"), &Actor::Authority, acquire);
    assert_eq!(cluster.epochs(), [1, 2, 3].map(Epoch));
}

#[test]
fn a_restarted_authority_resumes_the_takeover() {
    let (mut cluster, (from, to, message)) = paused_before_the_mutation("push-before-ready");
    cluster.suspect("A");
    let lost = cluster.flow_except(is("admit"));
    assert_eq!(lost.len(), 1, "B's fence update is lost");
    cluster.restart(&Actor::Authority);
    cluster.flow();
    assert_eq!(cluster.authority().holder(&rule()).unwrap().epoch, Epoch(2));
    cluster.deliver(from, &to, message);
    assert_eq!(cluster.rejections(), [Rejection::StaleEpoch]);
}

#[test]
fn a_repeated_request_during_installation_gets_one_lease() {
    let mut cluster = Cluster::new("push-before-ready", Vec::new());
    let acquire = Message::Acquire { resource: rule(), at: cluster.now, insists: false };
    cluster.deliver(worker("A"), &Actor::Authority, acquire.clone());
    let unconfirmed = cluster.flow_except(is("admitted"));
    cluster.deliver(worker("A"), &Actor::Authority, acquire.clone());
    cluster.release(unconfirmed);
    cluster.flow();
    assert_eq!(cluster.epochs(), [Epoch(1)]);
    // After the grant is announced, another request means that the worker has lost track of it.
    cluster.deliver(worker("A"), &Actor::Authority, acquire);
    assert_eq!(cluster.epochs(), [1, 2].map(Epoch));
}

#[test]
fn a_lease_is_over_only_after_the_destination_has_sealed_it() {
    let (mut cluster, _) = paused_before_the_mutation("push-before-ready");
    cluster.expire_leases();
    let sealing = cluster.flow_except(is("admitted"));
    let is_expired = |cluster: &Cluster| {
        cluster
            .events
            .iter()
            .any(|event| matches!(event, Event::LeaseEnded { cause: LeaseEnd::Expired, .. }))
    };
    assert_eq!(cluster.rule().fence.admits, None);
    assert!(!is_expired(&cluster));
    cluster.release(sealing);
    cluster.flow();
    assert!(is_expired(&cluster));
}

#[test]
fn leases_are_void_only_after_the_destination_has_sealed_them() {
    let mut cluster = Cluster::new("push-before-ready", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    cluster.flow();
    cluster.signal(&Actor::Authority, Signal::Restored(1));
    let answer = cluster.flow_except(is("admitted"));
    let late = Message::Admitted { resource: rule(), epoch: Epoch(1), sealed: false };
    cluster.deliver(Actor::Destination, &Actor::Authority, late);
    assert_eq!(cluster.count(EventKind::LeasesVoided), 0);
    cluster.release(answer);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::LeasesVoided), 1);
}

#[test]
fn only_the_authority_advances_a_fence() {
    let mut cluster = Cluster::new("push-before-ready", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    cluster.flow();
    let before = cluster.rule();
    let admit = || Message::Admit { resource: rule(), epoch: Epoch(9), holder: None };
    cluster.deliver(worker("B"), &Actor::Destination, admit());
    assert_eq!(cluster.rule(), before);
    cluster.deliver(Actor::Authority, &Actor::Destination, admit());
    assert_eq!(cluster.rule().fence.epoch, Epoch(9));
}

#[test]
fn starting_a_task_is_idempotent() {
    let mut cluster = Cluster::new("push-before-ready", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let asked = cluster.in_flight.len();
    cluster.begin(1);
    assert_eq!(cluster.in_flight.len(), asked);
}

#[test]
fn a_takeover_of_an_epoch_that_is_over_changes_nothing() {
    let (mut cluster, _) = paused_before_the_mutation("push-before-ready");
    let late =
        Message::TakeOver { resource: rule(), epoch: Epoch(0), successor: "worker-B".into() };
    cluster.deliver(Actor::Supervisor, &Actor::Authority, late);
    cluster.flow();
    assert_eq!(cluster.authority().tenure(&rule()).last_epoch, Epoch(1));
}

#[test]
fn a_release_that_names_another_epoch_changes_nothing() {
    let (mut cluster, _) = paused_before_the_mutation("push-before-ready");
    for (from, epoch) in [(worker("B"), 1), (worker("A"), 0), (worker("A"), 2)] {
        let release = Message::Release { resource: rule(), epoch: Epoch(epoch) };
        cluster.deliver(from, &Actor::Authority, release);
    }
    cluster.flow();
    assert!(cluster.authority().holder(&rule()).is_some());
}

#[test]
fn a_grant_that_expires_during_installation_is_not_announced() {
    let mut cluster = Cluster::new("push-before-ready", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let held = cluster.flow_except(is("admitted"));
    cluster.now = cluster.now.after(Duration::from_secs(5));
    cluster.release(held);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::TakeoverComplete), 0);
    assert_eq!(cluster.count(EventKind::LeaseEnded), 1);
}

#[test]
fn a_renewal_moves_the_deadline() {
    let (mut cluster, _) = paused_before_the_mutation("push-before-ready");
    cluster.now = cluster.now.after(Duration::from_millis(900));
    cluster.fire(&worker("A"), Delay::Renewal);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::LeaseRenewed), 1);
    cluster.now = cluster.now.after(Duration::from_millis(200));
    cluster.fire(&Actor::Authority, Delay::LeaseTerm);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::LeaseEnded), 0, "the first term is over, the second not");
}

#[test]
fn only_background_renewal_continues_without_progress() {
    for (renewal, renewals) in [(Renewal::ProgressCoupled, 1), (Renewal::Background, 2)] {
        let mut design = Design::named("push-before-ready").unwrap();
        design.lease.renewal = renewal;
        let (mut cluster, _) = paused(design);
        for _ in 0..2 {
            cluster.fire(&worker("A"), Delay::Renewal);
            cluster.flow();
        }
        assert_eq!(cluster.count(EventKind::LeaseRenewed), renewals, "{renewal:?}");
    }
}

/// A holds the lease and is about to write, under this renewal policy.
fn paused_with(compared: Renew) -> Cluster {
    let mut design = Design::named("push-before-ready").unwrap();
    design.authority.renew = compared;
    paused(design).0
}

#[test]
fn an_unconditional_renewal_takes_the_resource_back() {
    let after = |compared| {
        let mut cluster = paused_with(compared);
        cluster.suspect("A");
        cluster.flow_except(is("apply"));
        let now = cluster.now;
        renew(&mut cluster, now);
        cluster.authority().holder(&rule())
    };
    assert_eq!(after(Renew::CompareEpoch), Some(holder("B", 2)));
    assert_eq!(after(Renew::CompareOwner), Some(holder("B", 2)));
    assert_eq!(after(Renew::ByKey), Some(holder("A", 1)));
}

#[test]
fn a_lease_that_is_not_held_is_not_renewed() {
    let mut cluster = paused_with(Renew::ByKey);
    cluster.signal(&worker("B"), Signal::RenewalDue(rule(), Epoch(1)));
    cluster.flow_except(is("apply"));
    assert_eq!(cluster.count(EventKind::LeaseRenewed), 0);
    assert_eq!(cluster.authority().holder(&rule()), Some(holder("A", 1)));
}

/// The renewal names the holder's earlier epoch.
#[test]
fn comparing_only_the_owner_accepts_an_old_renewal() {
    for (compared, renewals) in [(Renew::CompareEpoch, 0), (Renew::CompareOwner, 1)] {
        let mut cluster = paused_with(compared);
        let now = cluster.now;
        acquire(&mut cluster, "A", now);
        renew(&mut cluster, now);
        assert_eq!(cluster.count(EventKind::LeaseRenewed), renewals, "{compared:?}");
        assert_eq!(cluster.authority().holder(&rule()).unwrap().epoch, Epoch(2));
    }
}

/// Grants a lease that no job awaits. Returns the number of renewals after two timers, and of
/// leases that ended immediately.
fn late_grant(on_late_grant: OnLateGrant) -> (usize, usize) {
    let mut design = Design::named("push-before-ready").unwrap();
    design.lease.on_late_grant = on_late_grant;
    let mut cluster = Cluster::with_workers(design, &["A", "B"], vec![task("one", "routing-rule")]);
    let acquire = Message::Acquire { resource: rule(), at: cluster.now, insists: false };
    cluster.deliver(worker("A"), &Actor::Authority, acquire);
    cluster.flow();
    let ended_at_once = cluster.count(EventKind::LeaseEnded);
    cluster.fire(&worker("A"), Delay::Renewal);
    cluster.flow();
    cluster.fire(&worker("A"), Delay::Renewal);
    cluster.flow();
    (cluster.count(EventKind::LeaseRenewed), ended_at_once)
}

#[test]
fn a_late_grant_is_kept_released_or_renewed_forever() {
    assert_eq!(late_grant(OnLateGrant::Keep), (1, 0), "renewal stops without progress");
    assert_eq!(late_grant(OnLateGrant::Release), (0, 1));
    assert_eq!(late_grant(OnLateGrant::Forget), (2, 0));
}

#[test]
fn a_confirmation_admits_only_its_holder() {
    let mut cluster = Cluster::new("chubby-live-check", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let answer =
        cluster.flow_except(|packet| is("confirmed")(packet) && packet.1 == Actor::Destination);
    assert_eq!(answer.len(), 1);
    // Confirmations for another holder, or from another sender, are ignored.
    for (from, letter, epoch) in
        [(Actor::Authority, "B", 1), (Actor::Authority, "A", 2), (worker("A"), "A", 1)]
    {
        let holder = holder(letter, epoch);
        let other = Message::Confirmed { resource: rule(), holder, is_current: true };
        cluster.deliver(from.clone(), &Actor::Destination, other);
        cluster.flow();
        assert_eq!(cluster.count(EventKind::EffectCommitted), 0, "{from}: {letter} at {epoch}");
    }
    cluster.release(answer);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::EffectCommitted), 1);
}

#[test]
fn a_stale_snapshot_takes_over_a_newer_lease() {
    for (design, last_epoch) in [("push-before-ready", 2), ("stale-controller-cache", 3)] {
        let mut cluster = Cluster::new(design, vec![task("one", "routing-rule")]);
        cluster.begin(1);
        cluster.flow_except(is("apply"));
        // A gets a newer lease than the supervisor observed.
        let acquire = Message::Acquire { resource: rule(), at: cluster.now, insists: false };
        cluster.deliver(worker("A"), &Actor::Authority, acquire);
        cluster.flow_except(|(_, to, _)| *to == worker("A"));
        let stale =
            Message::TakeOver { resource: rule(), epoch: Epoch(1), successor: "worker-B".into() };
        cluster.deliver(Actor::Supervisor, &Actor::Authority, stale);
        assert_eq!(cluster.authority().tenure(&rule()).last_epoch, Epoch(last_epoch), "{design}");
    }
}

#[test]
fn without_automatic_takeover_a_suspicion_does_nothing() {
    let mut cluster = Cluster::new("no-automatic-takeover", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let held = cluster.flow_except(is("apply"));
    cluster.suspect("A");
    cluster.flow();
    assert_eq!(cluster.epochs(), [Epoch(1)], "takeover needs an operator");
    cluster.release(held);
    cluster.flow();
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed), "A was only slow");
}

/// The job must drop the rejected lease, or it would check it forever.
#[test]
fn a_job_with_a_stale_lease_continues_under_the_newer_one() {
    let mut cluster = Cluster::new("adapter-check", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let request = cluster.flow_except(is("confirm"));
    let acquire = Message::Acquire { resource: rule(), at: cluster.now, insists: false };
    cluster.deliver(worker("A"), &Actor::Authority, acquire);
    cluster.flow();
    cluster.release(request);
    cluster.flow();
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
}

/// The job cannot confirm a lease that it has dropped, so it starts a new attempt.
#[test]
fn a_job_recovers_if_its_lease_expires_during_confirmation() {
    let mut design = Design::named("adapter-check").unwrap();
    design.lease.expiry_judged_by = ExpiryJudgedBy::WorkerClock;
    let mut cluster = Cluster::with_workers(design, &["A"], vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let _request = cluster.flow_except(is("confirm"));
    cluster.expire_leases();
    cluster.flow();
    cluster.fire(&worker("A"), Delay::Resend);
    cluster.flow();
    assert_eq!(cluster.outcome(1), Some(Outcome::Committed));
}

#[test]
fn a_persisted_lease_is_renewed_after_a_restart() {
    let (mut cluster, _) = paused_before_the_mutation("kept-leader-proof");
    cluster.restart(&worker("A"));
    cluster.fire(&worker("A"), Delay::Renewal);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::LeaseRenewed), 1);
}

#[test]
fn a_transport_resend_uses_the_new_lease() {
    let (mut cluster, _) = paused_before_the_mutation("transport-resends");
    let holder = holder("A", 2);
    let lease = Lease {
        resource: rule(),
        worker: holder.worker.clone(),
        epoch: holder.epoch,
        expires_at: cluster.now.after(TERM),
    };
    cluster.deliver(Actor::Authority, &worker("A"), Message::Ready { lease });
    let under = |(.., message): &Packet| match message {
        Message::Apply { holder, .. } => Some(holder.clone()),
        _ => None,
    };
    assert_eq!(cluster.in_flight.iter().filter_map(under).collect::<Vec<_>>(), [holder]);
}

#[test]
fn a_job_that_hangs_sends_nothing() {
    let mut cluster = Cluster::new("push-before-ready", vec![task("one", "routing-rule")]);
    cluster.begin(1);
    let claim = cluster.flow_except(is("claim"));
    cluster.signal(&worker("A"), Signal::Hang("one".into()));
    cluster.release(claim);
    cluster.flow();
    assert_eq!(cluster.count(EventKind::Dispatched), 0);
}
