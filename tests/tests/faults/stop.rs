//! Kills, terminations, exits and suspensions.

use std::future::pending;
use std::time::Duration;

use holdover::fault::{DiskFault, Fault, Trigger};
use holdover::time::sleep;
use holdover::{emit, fs};
use holdover_engine::world::{self, RestartPolicy, RunEnd, machine, sigterm};
use holdover_tests::Diary;

use crate::faults::scene::{Scene, crash, freeze, request_once, serve};

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn kill(host: &str, down_ms: u64) -> Fault {
    Fault::Kill { host: host.into(), restart_after_us: down_ms * 1_000 }
}

fn terminate(host: &str) -> Fault {
    Fault::Terminate { host: host.into(), grace_us: 1_000_000, restart_after_us: 50_000 }
}

/// Needs `drain_ms` after `SIGTERM`, or has no handler.
async fn drain(diary: Diary, drain_ms: Option<u64>) {
    diary.note("started");
    let Some(drain_ms) = drain_ms else { return pending().await };
    sigterm().await;
    sleep(ms(drain_ms)).await;
    diary.note("drained");
}

#[test]
fn a_kill_before_the_response_closes_the_connection_without_it() {
    let before_response =
        || Trigger::BeforePacket { from: "server".into(), to: "client".into(), nth: 1 };
    for (is_frozen_first, closed_ms) in [(false, 20), (true, 105)] {
        let mut scene = Scene::new();
        scene.host("server", serve);
        scene.host("client", request_once);
        if is_frozen_first {
            scene.plan(before_response(), freeze("server", 500));
            scene.at(100, kill("server", 500));
        } else {
            scene.plan(before_response(), kill("server", 500));
        }
        scene.run();
        scene.diary.assert_entries(&[(15, "served"), (closed_ms, "UnexpectedEof")]);
    }
}

#[test]
fn a_terminated_process_ends_with_its_handler_or_its_grace_period() {
    let cases: [(_, &[_]); 3] = [
        (None, &[(0, "started"), (150, "started")]),
        (Some(300), &[(0, "started"), (400, "drained"), (450, "started")]),
        (Some(5_000), &[(0, "started"), (1_150, "started")]),
    ];
    for (drain_ms, expected) in cases {
        let mut scene = Scene::new();
        scene.host("worker", move |diary| drain(diary, drain_ms));
        scene.at(100, terminate("worker"));
        scene.run();
        scene.diary.assert_entries(expected);
    }
}

#[test]
fn healing_does_not_shorten_a_grace_period() {
    let mut scene = Scene::new();
    scene.host("worker", |diary| drain(diary, Some(300)));
    scene.at(100, terminate("worker"));
    scene.world.heal_at(ms(200));
    scene.run();
    scene.diary.assert_entries(&[(0, "started"), (400, "drained"), (400, "started")]);
}

#[test]
fn a_slow_call_outlasts_healing_and_the_next_one_is_fast() {
    let mut scene = Scene::new();
    scene.host("store", |diary| async move {
        sleep(ms(100)).await;
        fs::write("/log", "slow").unwrap();
        fs::write("/log", "fast").unwrap();
        holdover::point("written").await;
        diary.note("written");
    });
    scene.at(
        50,
        Fault::Disk(DiskFault::Latency { host: "store".into(), by_us: 2_000_000, for_us: 100_000 }),
    );
    scene.world.heal_at(ms(200));
    scene.run();
    scene.diary.assert_entries(&[(2_100, "written")]);
}

#[test]
fn a_power_loss_replaces_a_pending_restart() {
    for first in [kill("worker", 200), kill("worker", 5_000), terminate("worker")] {
        let mut scene = Scene::new();
        scene.host("worker", |diary| drain(diary, Some(5_000)));
        scene.at(100, first);
        scene.at(200, crash("worker", 400));
        scene.run();
        scene.diary.assert_entries(&[(0, "started"), (600, "started")]);
    }
}

#[test]
fn the_policy_decides_whether_and_when_a_process_restarts() {
    let cases: [(_, _, &[u64]); 5] = [
        (RestartPolicy::always().delay(ms(4_000)), 0, &[0, 4_000, 8_000]),
        (
            RestartPolicy::on_failure().backoff(ms(1_000), ms(3_000)),
            3,
            &[0, 1_000, 3_000, 6_000, 9_000],
        ),
        (RestartPolicy::on_failure(), 0, &[0]),
        (RestartPolicy::never(), 3, &[0]),
        (RestartPolicy::always().delay(Duration::MAX), 0, &[0]),
    ];
    for (policy, status, starts) in cases {
        let mut scene = Scene::new();
        scene.host("worker", move |diary| async move {
            diary.note("started");
            tokio::spawn(async {
                sleep(ms(1)).await;
                panic!("the task outlived its process")
            });
            if status != 0 {
                world::exit(status).await;
            }
        });
        scene.world.restart_policy("worker", policy);
        scene.run();
        assert_eq!(scene.diary.times("started"), starts, "{policy:?}");
    }
}

#[test]
fn an_exit_waits_for_a_blocking_call_before_it() {
    let mut scene = Scene::new();
    scene.host("worker", |diary| async move {
        diary.note("started");
        machine::stand_still(ms(4_000));
        world::exit(1).await;
    });
    scene.run();
    assert_eq!(scene.diary.times("started"), [0, 4_100, 8_200], "a long run resets the backoff");
}

#[test]
fn a_client_succeeds_only_with_status_zero() {
    let end = |status| {
        let mut scene = Scene::new();
        scene.world.client("client", move || async move {
            world::exit(status).await;
        });
        scene.world.run_until_clients_end(ms(1_000))
    };
    assert_eq!(end(0), RunEnd::Stopped);
    assert!(
        matches!(end(3), RunEnd::Broken { explanation, .. } if explanation.ends_with("exit status 3"))
    );
}

#[test]
fn a_suspension_stops_only_the_monotonic_clock() {
    let clocks =
        || [machine::monotonic(), machine::boot_time(), machine::wall()].map(Option::unwrap);
    let mut scene = Scene::new();
    scene.host("laptop", move |diary| async move {
        let before = clocks();
        sleep(ms(1_000)).await;
        diary.note(format!("{:?}", [0, 1, 2].map(|clock| clocks()[clock].abs_diff(before[clock]))));
    });
    scene.at(400, Fault::Suspend { host: "laptop".into(), for_us: 5_000_000 });
    scene.run();
    scene.diary.assert_entries(&[(6_000, "[1s, 6s, 6s]")]);
}

#[test]
fn the_monotonic_origin_changes_with_the_host_and_the_boot_but_not_the_process() {
    let mut scene = Scene::new();
    for host in ["a", "b"] {
        scene.host(host, |_| async { emit(machine::monotonic().unwrap().as_secs()) });
    }
    scene.at(500, kill("a", 500));
    scene.at(2_000, crash("a", 500));
    scene.at(3_000, crash("a", 500));
    scene.run();
    let readings: Vec<u64> =
        scene.world.records().iter().map(|record| *record.event.get().unwrap()).collect();
    let [a, b, restarted, rebooted, again] = readings[..] else { panic!("{readings:?}") };
    assert!(a != b && restarted == a + 1 && rebooted <= 60 && again < rebooted, "{readings:?}");
}

#[test]
fn manual_stops_replay_as_a_plan() {
    let new_scene = || {
        let mut scene = Scene::new();
        scene.host("worker", |diary| drain(diary, Some(300)));
        scene.world.expect_plain_timers();
        scene
    };
    let steps: [fn(world::ByHand<'_>); 5] = [
        |hand| hand.kill("worker"),
        |hand| hand.bounce("worker"),
        |hand| hand.terminate("worker", ms(1_000)),
        |hand| hand.suspend("worker"),
        |hand| hand.thaw("worker"),
    ];
    let expected = [(0, "started"), (200, "started"), (700, "drained"), (700, "started")];
    let mut manual = new_scene();
    for step in steps {
        let _ = manual.world.run_for(ms(100));
        step(manual.world.by_hand());
    }
    manual.run();
    manual.diary.assert_entries(&expected);
    let (plan, digest) = (manual.world.plan_so_far(), manual.world.digest());
    drop(manual);

    let mut replay = new_scene();
    for planned in plan {
        replay.world.plan(planned).unwrap();
    }
    replay.run();
    replay.diary.assert_entries(&expected);
    assert_eq!(replay.world.digest(), digest);
}

#[test]
fn the_event_after_an_interrupted_sync_counts_if_its_data_survives() {
    let power_loss = |survivors| {
        Fault::Disk(DiskFault::PowerLoss {
            host: "store".into(),
            survivors,
            restart_after_us: 1_000,
        })
    };
    let kept: &[&str] = &["committed", "recovered", "recovered"];
    for (fault, expected) in [
        (kill("store", 1), kept),
        (power_loss(1), kept),
        (power_loss(0), &[]),
        (crash("store", 1), &[]),
    ] {
        let mut scene = Scene::new();
        scene.host("store", |_| async {
            if let Ok(content) = fs::read("/log") {
                if content == b"one" {
                    emit("recovered");
                }
                return;
            }
            let log = fs::File::create("/log").unwrap();
            fs::sync_dir("/").unwrap();
            fs::write("/log", "one").unwrap();
            log.sync_all().unwrap();
            emit("committed");
            fs::rename("/log", "/old").unwrap();
            emit("renamed");
        });
        scene.plan(
            Trigger::Point { host: "store".into(), name: fs::SYNC.into(), nth: 2 },
            fault.clone(),
        );
        scene.at(100, crash("store", 1));
        scene.run();
        let events: Vec<&str> =
            scene.world.records().iter().map(|record| *record.event.get().unwrap()).collect();
        assert_eq!(events, expected, "{fault}");
    }
}
