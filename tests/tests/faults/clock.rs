//! Clock steps and drift, and their effects on hosts and on the protocol.

use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::time::{Instant, unix_now};
use holdover_engine::world::{START_UNIX_NS, since_start};
use holdover_model::design::Design;
use holdover_model::design::fence::EnforcedAt;
use holdover_model::design::lease::ExpiryJudgedBy;
use holdover_model::event::{Event, EventKind, LeaseEnd};
use holdover_reference::Plan;
use holdover_reference::stack::{AGENTS, SERVICES, WORKERS};

use crate::faults::message::fault_free_plan;
use crate::faults::scene::{Scene, crash, freeze};

fn step(host: &str, by_us: i64) -> Fault {
    Fault::ClockStep { host: host.into(), by_us }
}

fn drift(host: &str, ppm: i32, for_ms: u64) -> Fault {
    Fault::ClockDrift { host: host.into(), ppm, for_us: for_ms * 1_000 }
}

/// The wall clock, in milliseconds since the start of the run.
fn wall_ms() -> i64 {
    (unix_now().unix_ns.cast_signed() - START_UNIX_NS.cast_signed()) / 1_000_000
}

#[test]
fn a_step_moves_the_wall_clock_forward_or_back_and_no_timer() {
    for (by_us, readings) in [(3_600_000_000, [100, 3_600_200]), (-5_000_000, [100, -4_800])] {
        let mut scene = Scene::new();
        scene.host("worker", move |diary| async move {
            let started = Instant::now();
            for reading in readings {
                holdover::time::sleep(Duration::from_millis(100)).await;
                assert_eq!(wall_ms(), reading);
                diary.note("woke");
            }
            assert_eq!(started.elapsed(), Duration::from_millis(200));
        });
        scene.at(150, step("worker", by_us));
        scene.run();
        assert_eq!(scene.diary.times("woke"), [100, 200]);
    }
}

#[test]
fn timers_follow_a_drifting_clock_exactly() {
    for (ppm, due_ns) in [(1_000_000, 1_500_000_000), (-500_000, 3_000_000_000_u64)] {
        let mut scene = Scene::new();
        scene.host("worker", move |_| async move {
            let started = Instant::now();
            // Registered before the drift and due in the middle of it.
            holdover::time::sleep(Duration::from_secs(2)).await;
            assert_eq!(started.elapsed(), Duration::from_secs(2));
            assert_eq!(wall_ms(), 2_000);
            assert_eq!(since_start().unwrap(), Duration::from_nanos(due_ns));
        });
        scene.at(1_000, drift("worker", ppm, 60_000));
        scene.run();
    }
}

#[test]
fn plain_timers_of_tokio_drift_too() {
    let mut scene = Scene::new();
    let diary = scene.diary.clone();
    scene.world.host("worker", move || {
        let diary = diary.clone();
        async move {
            for _ in 0..3 {
                tokio::time::sleep(Duration::from_millis(200)).await;
                diary.note("woke");
            }
        }
    });
    scene.at(0, drift("worker", 1_000_000, 60_000));
    scene.run();
    assert_eq!(scene.diary.times("woke"), [100, 200, 300]);
}

#[test]
fn a_clock_offset_survives_a_crash() {
    let mut scene = Scene::new();
    scene.host("worker", |diary| async move {
        diary.note(format!("wall {}", wall_ms()));
        holdover::time::sleep(Duration::from_secs(1)).await;
        diary.note(format!("wall {}", wall_ms()));
        std::future::pending::<()>().await;
    });
    scene.at(0, drift("worker", 100_000, 500));
    scene.at(100, step("worker", 7_000_000));
    scene.at(2_000, crash("worker", 100));
    scene.run();
    let expected = [(0, "wall 0"), (950, "wall 8000"), (2_100, "wall 9150"), (3_100, "wall 10150")];
    assert_eq!(scene.diary.entries(), expected.map(|(at, what)| (at, what.to_owned())));
}

#[test]
fn timers_of_a_drifting_clock_fire_when_a_freeze_ends() {
    let mut scene = Scene::new();
    scene.host("worker", |diary| async move {
        for _ in 0..2 {
            holdover::time::sleep(Duration::from_millis(400)).await;
            diary.note("woke");
        }
    });
    scene.at(0, drift("worker", -500_000, 3_000));
    // Due at 800 ms of true time, in the middle of the freeze.
    scene.at(500, freeze("worker", 1_000));
    scene.run();
    assert_eq!(scene.diary.times("woke"), [1_500, 2_300]);
}

#[test]
fn healing_ends_a_drift_but_keeps_the_offset() {
    let mut scene = Scene::new();
    scene.host("worker", |diary| async move {
        loop {
            holdover::time::sleep(Duration::from_secs(1)).await;
            diary.note(format!("wall {}", wall_ms()));
        }
    });
    scene.at(0, drift("worker", 1_000_000, 60_000));
    scene.at(0, step("worker", -500_000));
    scene.world.heal_at(Duration::from_millis(500));
    let _ = scene.world.run_until(Duration::from_secs(2));
    let expected = [(500, "wall 500"), (1_500, "wall 1500")];
    assert_eq!(scene.diary.entries(), expected.map(|(at, what)| (at, what.to_owned())));
}

#[test]
fn drifts_add_up_and_never_stop_a_clock() {
    let mut scene = Scene::new();
    scene.host("worker", |diary| async move {
        holdover::time::sleep(Duration::from_millis(100)).await;
        diary.note("woke");
    });
    for _ in 0..3 {
        scene.at(0, drift("worker", -900_000, 60_000));
    }
    scene.run();
    assert_eq!(scene.diary.times("woke"), [1_000]);
}

/// A plan in which a lease holder freezes without being suspected, so its lease expires.
fn expiring_plan() -> Plan {
    let mut plan = fault_free_plan("push-before-ready");
    plan.link.latency_us_max = plan.link.latency_us_min;
    plan.work.timing.suspicion_us = 60_000_000;
    plan.work.timing.agent_timeout_us = 30_000_000;
    plan.work.tasks.truncate(1);
    plan.work.tasks[0].begin_at_us = 0;
    let fault = Fault::Freeze { host: "worker-A".into(), for_us: 2_500_000 };
    let trigger = Trigger::Point { host: "worker-A".into(), name: "before-apply".into(), nth: 1 };
    plan.faults = vec![PlannedFault { trigger, fault }];
    plan
}

/// The true duration of the first lease, if it expired.
fn expired_after_us(plan: &Plan) -> Option<u64> {
    let run = holdover_reference::run(plan).unwrap();
    assert_eq!(run.finding, None);
    let granted = run.records.iter().find(|one| one.event.kind() == EventKind::LeaseGranted)?;
    let ended = run.records.iter().find(|one| {
        matches!(one.event.known(), Some(Event::LeaseEnded { cause: LeaseEnd::Expired, .. }))
    })?;
    Some((ended.at_ns - granted.at_ns) / 1_000)
}

/// Like [`expired_after_us`], with a clock fault at the grant.
fn expired_with(fault: Fault) -> Option<u64> {
    let mut plan = expiring_plan();
    let trigger = Trigger::Event { kind: EventKind::LeaseGranted.into(), nth: 1, host: None };
    plan.faults.push(PlannedFault { trigger, fault });
    expired_after_us(&plan)
}

fn clock_faults(host: &str) -> [Fault; 4] {
    let second_us = 1_000_000;
    [
        step(host, second_us),
        step(host, -second_us),
        drift(host, 400_000, 10_000),
        drift(host, -400_000, 10_000),
    ]
}

#[test]
fn only_the_authoritys_clock_affects_expiry() {
    let plan = expiring_plan();
    let baseline_us = expired_after_us(&plan).unwrap();
    let seal_us = 2 * plan.link.latency_us_min;
    assert_eq!(baseline_us, plan.work.timing.lease_term_us + seal_us);

    let others = [&AGENTS[..], &WORKERS[..], &["supervisor", "ledger", "destination"]].concat();
    assert_eq!(others.len() + 1, AGENTS.len() + WORKERS.len() + SERVICES.len());
    for fault in others.into_iter().flat_map(clock_faults) {
        assert_eq!(expired_with(fault.clone()), Some(baseline_us), "{fault}");
    }

    let [_, back, fast, slow] = clock_faults("authority");
    // The step of one second lasts more than one term and less than two.
    assert_eq!(expired_with(back), Some(3 * plan.work.timing.lease_term_us + seal_us));
    assert_eq!(expired_with(fast), Some(plan.work.timing.lease_term_us * 10 / 14 + seal_us));
    assert_eq!(expired_with(slow), Some(plan.work.timing.lease_term_us * 10 / 6 + seal_us));
}

/// A forward step between the grant and the fence makes the lease expire at once.
#[test]
fn a_forward_step_on_the_authority_ends_a_pending_grant() {
    let [leap, ..] = clock_faults("authority");
    // Three round trips to the destination: the connection, the fence and the seal.
    let round_trip_us = 2 * expiring_plan().link.latency_us_min;
    assert_eq!(expired_with(leap), Some(3 * round_trip_us));
}

/// The clock steps back to before the expiry of a sealed lease. The next lease must not overlap it.
#[test]
fn a_backward_clock_step_does_not_revive_an_expired_lease() {
    let mut plan = expiring_plan();
    let trigger = Trigger::Event { kind: EventKind::LeaseEnded.into(), nth: 1, host: None };
    plan.faults.push(PlannedFault { trigger, fault: step("authority", -3_000_000) });
    let run = holdover_reference::run(&plan).unwrap();
    assert_eq!(run.finding, None);
    let grants = run.records.iter().filter(|one| one.event.kind() == EventKind::LeaseGranted);
    assert!(grants.count() >= 2);
}

/// Runs a design without a fence, whose workers judge expiry by their own clocks. The lease expires while the worker
/// waits for the ledger.
fn by_own_clocks(fault: Option<Fault>) -> Option<String> {
    let mut design = Design::default();
    design.lease.expiry_judged_by = ExpiryJudgedBy::WorkerClock;
    design.fence.enforced_at = EnforcedAt::Nowhere;
    let mut plan = expiring_plan();
    plan.work.design = design;
    let cut = Fault::Partition {
        a: vec!["worker-A".into()],
        b: vec!["authority".into(), "ledger".into()],
        for_us: 1_000_000,
    };
    let trigger = Trigger::Point { host: "ledger".into(), name: "before-entry".into(), nth: 1 };
    plan.faults = vec![PlannedFault { trigger, fault: cut }];
    plan.faults.extend(fault.map(|fault| {
        let trigger = Trigger::Event { kind: EventKind::LeaseGranted.into(), nth: 1, host: None };
        PlannedFault { trigger, fault }
    }));
    holdover_reference::run(&plan).unwrap().finding.map(|finding| finding.class().to_owned())
}

#[test]
fn a_wrong_worker_clock_causes_a_stale_write_without_a_fence() {
    assert_eq!(by_own_clocks(None), None);
    assert_eq!(by_own_clocks(Some(step("worker-A", -2_000_000))), Some("no-stale-effect".into()));
    assert_eq!(
        by_own_clocks(Some(drift("worker-A", -600_000, 10_000))),
        Some("no-stale-effect".into())
    );
    for host in ["worker-B", "supervisor", "ledger", "destination", "agent-1"] {
        for fault in clock_faults(host) {
            assert_eq!(by_own_clocks(Some(fault.clone())), None, "{fault}");
        }
    }
}
