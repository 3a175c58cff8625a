//! Clocks, sleeps, randomness and hash order in unmodified code.

use std::collections::HashMap;
use std::io::ErrorKind;
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use holdover::emit;
use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::run::{Run, run};
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, system};
use holdover_unchanged as _;
use serde::Serialize;
use tokio::net::UdpSocket;
use uuid::Uuid;

const HOUR: Duration = Duration::from_secs(3_600);

#[derive(Debug, Serialize)]
struct Text(String);

/// Natively, its ids, hash order and times would differ in every run.
fn shop() -> Closure {
    system("shop", |world| {
        for name in ["shoes", "books"] {
            world.client(name, || async {
                let opened = Instant::now();
                let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
                let mut orders = HashMap::new();
                for number in 0..20 {
                    orders.insert(Uuid::new_v4(), number);
                }
                for (order, number) in &orders {
                    let other = if number % 2 == 0 { "192.168.0.1:9" } else { "192.168.0.2:9" };
                    socket.send_to(order.as_bytes(), other).await.unwrap();
                }
                tokio::time::sleep(Duration::from_millis(3)).await;
                thread::sleep(Duration::from_millis(5));
                emit(Text(format!("{orders:?} {:?} {:?}", SystemTime::now(), opened.elapsed())));
            });
        }
    })
}

#[test]
fn runs_with_randomness_are_deterministic() {
    let runs = if std::env::var_os("HOLDOVER_LONG").is_some() { 1_000 } else { 60 };
    let outcome = shop().sweep().seeds(0..runs).check_determinism().run();
    assert_eq!(outcome.divergences, []);
    assert_eq!(outcome.failures.len(), 0, "{:?}", outcome.failures.first());
    let digests = [1, 2].map(|jobs| shop().sweep().seeds(0..runs).jobs(jobs).run().digest);
    assert!(digests.iter().all(|digest| *digest == outcome.digest));
}

/// Runs `code` on a host with these faults, and returns the run and the code's result.
fn evaluate(code: fn() -> String, faults: Vec<PlannedFault>) -> (Run, String) {
    let system = AnySystem::from(system("host", move |world| {
        world.client("host", move || async move {
            tokio::time::sleep(Duration::from_millis(1)).await;
            emit(Text(code()));
        });
    }));
    let run = run(&system, &Plan { faults, ..quiet(system.simplest()) }).unwrap();
    let text = run.records[0].event.get::<Text>().expect("the host emits its result").0.clone();
    (run, text)
}

#[test]
fn the_wall_clock_is_simulated() {
    let unix = || format!("{:?}", SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs());
    let (_, now) = evaluate(unix, Vec::new());
    assert_eq!(now, "1767225600", "a run begins in 2026");
    let by_us = i64::try_from(HOUR.as_micros()).unwrap();
    let step = Fault::ClockStep { host: "host".into(), by_us };
    let (_, later) =
        evaluate(unix, vec![PlannedFault { trigger: Trigger::At { at_us: 0 }, fault: step }]);
    assert_eq!(later, "1767229200");
}

#[test]
fn sleeping_on_the_runtime_thread_pauses_the_host() {
    let nap = || {
        let began = Instant::now();
        thread::sleep(HOUR);
        thread::sleep(HOUR);
        format!("{:?}", began.elapsed())
    };
    let real = Instant::now();
    let (run, slept) = evaluate(nap, Vec::new());
    assert_eq!(slept, "7200s");
    assert!(real.elapsed() < Duration::from_secs(60), "the sleep took real time");
    assert_eq!(run.finding, None);

    let busy = AnySystem::from(system("host", |world| {
        world.client("host", || async {
            let other = tokio::task::spawn_local(async {
                tokio::time::sleep(Duration::from_millis(1)).await;
                Instant::now()
            });
            let began = Instant::now();
            thread::sleep(Duration::from_millis(70));
            let woke = other.await.unwrap();
            holdover::ensure!(
                "late",
                woke - began >= Duration::from_millis(70),
                "the other task ran during the sleep"
            );
        });
    }));
    assert_eq!(run_quietly(&busy).finding, None);
}

fn run_quietly(system: &AnySystem) -> Run {
    run(system, &quiet(system.simplest())).unwrap()
}

/// tokio's timers fire on time, and the idle time between them takes no steps.
#[test]
fn idle_time_is_skipped() {
    let sleeper = AnySystem::from(system("patient", |world| {
        world.client("patient", || async {
            for _ in 0..3 {
                let other = tokio::time::sleep(Duration::from_secs(11));
                let first = tokio::time::timeout(Duration::from_secs(10), other).await;
                holdover::ensure!("in-order", first.is_err(), "the later timer fired first");
            }
        });
    }));
    let run = run_quietly(&sleeper);
    assert_eq!(run.finding, None);
    let off = run.settled_at.abs_diff(Duration::from_secs(30));
    assert!(off < Duration::from_millis(5), "{:?}", run.settled_at);
    assert!(run.steps < 100, "{} steps", run.steps);
}

/// The drift starts while the timer is pending.
#[test]
fn tokio_timers_drift_with_their_host() {
    let drift = Fault::ClockDrift { host: "patient".into(), ppm: 1_000_000, for_us: 60_000_000 };
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 1_000_000 }, fault: drift }];
    let sleeper = AnySystem::from(system("patient", |world| {
        world.client("patient", || tokio::time::sleep(Duration::from_secs(2)));
    }));
    let run = run(&sleeper, &Plan { faults, ..quiet(sleeper.simplest()) }).unwrap();
    let off = run.settled_at.abs_diff(Duration::from_millis(1_500));
    assert!(off < Duration::from_millis(5), "{:?}", run.settled_at);
}

#[test]
fn a_blocking_call_on_the_runtime_thread_is_refused() {
    let blocking = AnySystem::from(system("careless", |world| {
        world.client("careless", || async {
            let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
            let _ = socket.recv(&mut [0; 8]);
        });
    }));
    let finding = run_quietly(&blocking).finding.expect("the call is refused");
    assert_eq!(finding.class(), "all-is-simulated");
    assert!(finding.explanation().contains("a blocking `recv`"), "{finding:?}");
}

#[test]
fn nonblocking_mode_can_be_switched_on_and_off() {
    let polling = AnySystem::from(system("impatient", |world| {
        world.client("impatient", || async {
            let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            listener.set_nonblocking(true).unwrap();
            let error = listener.accept().unwrap_err();
            holdover::ensure!("at-once", error.kind() == ErrorKind::WouldBlock, "{error}");
            listener.set_nonblocking(false).unwrap();
            let _ = listener.accept();
        });
    }));
    let finding = run_quietly(&polling).finding.expect("the call is refused");
    assert!(finding.explanation().contains("a blocking `accept`"), "{finding:?}");
}
