//! Bugs that need a kill, a termination, an exit, a reboot or a suspension, each with a fixed twin.
//!
//! A sweep finds each bug within 200 runs. Its twin holds for 200, or 2,000 with `HOLDOVER_LONG=1`.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::rc::Rc;
use std::time::Duration;

use holdover::fault::{ExecutionUnit, Fault, FaultKind, PlannedFault, Trigger};
use holdover::random::Seed;
use holdover::rule::{Rule, holds};
use holdover::system::{Closure, Environment, system};
use holdover::world::{RestartPolicy, World, WorldConfig, sigterm, since_start};
use holdover::{emit, ensure};
use holdover_harness::trace::{Effect, Trace};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::stop_conformance::clock_ms;

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Sweeps `build(false)`, which must break `rule` with a fault in `cause`, and `build(true)`, which must hold.
#[track_caller]
fn assert_twins(rule: &str, cause: &[FaultKind], build: impl Fn(bool) -> Closure) {
    let failure = build(false).sweep().runs(200).first_failure().expect("the bug is found");
    assert_eq!(failure.finding.class(), rule, "{failure:?}");
    let kinds: Vec<_> = failure.plan.faults.iter().map(|planned| planned.fault.kind()).collect();
    assert!(kinds.iter().any(|kind| cause.contains(kind)), "{failure:?}");
    println!("found in run {}", failure.run);

    let runs = if std::env::var_os("HOLDOVER_LONG").is_some() { 2_000 } else { 200 };
    let outcome = build(true).sweep().runs(runs).run();
    assert!(outcome.holds(), "{:?}", outcome.failures.first());
}

const KILLS: &[FaultKind] = &[FaultKind::Kill, FaultKind::Terminate];
const REBOOTS: &[FaultKind] = &[FaultKind::Crash, FaultKind::CrashLoop, FaultKind::PowerLoss];

async fn echo() {
    let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    while let Ok((mut stream, _)) = listener.accept().await {
        tokio::spawn(async move {
            let request = stream.read_u8().await?;
            stream.write_u8(request).await
        });
    }
}

async fn ping() -> io::Result<u8> {
    let attempt = async {
        let mut stream = TcpStream::connect("server:80").await?;
        stream.write_u8(1).await?;
        stream.read_u8().await
    };
    timeout(ms(500), attempt).await?
}

async fn ping_until_answered() {
    while ping().await.is_err() {
        sleep(ms(200)).await;
    }
}

#[test]
fn a_server_cannot_restart_over_its_lock_file() {
    assert_twins("everything-settles", KILLS, |is_fixed| {
        system("lock-file", move |world| {
            world.try_host("server", move || async move {
                // The kernel releases a lock when its process dies, but does not remove a file.
                let lock =
                    if is_fixed { File::create("/lock")? } else { File::create_new("/lock")? };
                lock.try_lock()?;
                echo().await;
                fs::remove_file("/lock")
            });
            world.restart_policy("server", RestartPolicy::on_failure());
            world.client("client", ping_until_answered);
        })
    });
}

#[test]
fn a_client_gives_up_on_a_refused_connection() {
    assert_twins("client-succeeds", KILLS, |is_fixed| {
        system("refused", move |world| {
            world.host("server", echo);
            world.client("client", move || async move {
                while let Err(error) = ping().await {
                    if !is_fixed && error.kind() == ErrorKind::ConnectionRefused {
                        return Err(error);
                    }
                    sleep(ms(100)).await;
                }
                Ok(())
            });
        })
    });
}

#[test]
fn unsynced_writes_survive_every_stop_but_a_power_loss() {
    assert_twins("keeps-writes", REBOOTS, |has_power| {
        let store = system("page-cache", |world| {
            let is_acknowledged = Rc::new(Cell::new(false));
            world.host("store", move || {
                let is_acknowledged = Rc::clone(&is_acknowledged);
                async move {
                    if is_acknowledged.get() {
                        let is_kept = fs::read("/value").is_ok_and(|value| value == b"7");
                        ensure!("keeps-writes", is_kept, "the write was lost");
                    } else if fs::write("/value", "7").is_ok() {
                        is_acknowledged.set(true);
                        emit("acknowledged");
                    }
                }
            });
            world.client("client", || sleep(ms(100)));
        });
        if has_power {
            store.environment(Environment::default().never_loses_power("store"))
        } else {
            store
        }
    });
}

#[test]
fn a_shutdown_acknowledges_an_unfinished_job() {
    assert_twins("done-before-ack", &[FaultKind::Terminate], |is_fixed| {
        system("shutdown", move |world| {
            world.host("worker", move || async move {
                let shutdown = sigterm();
                emit("taken");
                tokio::select! {
                    biased;
                    () = shutdown => if is_fixed { return },
                    () = sleep(ms(200)) => emit("done"),
                }
                emit("acknowledged");
                sigterm().await;
            });
            world.client("client", || sleep(ms(300)));
        })
        .rule(|| {
            Rule::new("done-before-ack", "Only finished jobs are acknowledged.", "").on(
                |last, event: &&str| {
                    let previous = std::mem::replace(last, *event);
                    holds(*event != "acknowledged" || previous == "done", || {
                        "the job was dropped".into()
                    })
                },
            )
        })
    });
}

#[test]
fn a_service_exits_successfully_after_an_error_and_is_not_restarted() {
    let lost = [FaultKind::LoseRequest, FaultKind::LoseResponse];
    assert_twins("registers", &lost, |is_fixed| {
        system("exit-status", move |world| {
            world.host("server", echo);
            world.try_host("worker", move || async move {
                let result = ping().await.map(|_| emit("registered"));
                if is_fixed { result } else { Ok(()) }
            });
            world.restart_policy("worker", RestartPolicy::on_failure());
            world.client("client", || sleep(ms(100)));
        })
        .rule(|| {
            Rule::new("registers", "The worker registers.", false)
                .on(|is_registered, _: &&str| {
                    *is_registered = true;
                    Ok(())
                })
                .eventually(|is_registered| holds(*is_registered, || "it never did".into()))
        })
    });
}

#[test]
fn an_owner_name_without_the_pid_is_reused_after_a_restart() {
    assert_twins("unique-owner", &[KILLS, REBOOTS].concat(), |is_fixed| {
        system("owner", move |world| {
            world.host("worker", move || async move {
                emit(if is_fixed { std::process::id() } else { 0 });
            });
            world.client("client", || sleep(ms(100)));
        })
        .rule(|| {
            Rule::new("unique-owner", "Each process has its own name.", BTreeSet::new())
                .on(|seen, owner: &u32| holds(seen.insert(*owner), || format!("{owner} is reused")))
        })
    });
}

#[test]
fn a_lease_on_the_monotonic_clock_outlives_a_suspension() {
    assert_twins("within-lease", &[FaultKind::Suspend], |is_fixed| {
        let clock = if is_fixed { libc::CLOCK_BOOTTIME } else { libc::CLOCK_MONOTONIC };
        system("lease", move |world| {
            world.client("holder", move || async move {
                // The margin covers the slowest possible clock.
                let (expires, trusted_until) =
                    (since_start().unwrap() + ms(1_000), clock_ms(clock) + 90);
                emit("granted");
                sleep(ms(50)).await;
                if clock_ms(clock) < trusted_until {
                    ensure!(
                        "within-lease",
                        since_start().unwrap() < expires,
                        "the lease has expired"
                    );
                }
            });
        })
    });
}

#[test]
fn a_stored_monotonic_deadline_is_meaningless_after_a_reboot() {
    assert_twins("everything-settles", REBOOTS, |is_fixed| {
        let clock = if is_fixed { libc::CLOCK_REALTIME } else { libc::CLOCK_MONOTONIC };
        system("deadline", move |world| {
            let stored = Rc::new(Cell::new(0_i64)); // Stands for a database row.
            world.host("server", move || {
                let previous_lease_ms = stored.replace(clock_ms(clock) + 100) - clock_ms(clock);
                async move {
                    sleep(ms(previous_lease_ms.try_into().unwrap_or(0))).await;
                    echo().await;
                }
            });
            world.client("client", ping_until_answered);
        })
    });
}

#[test]
fn a_run_waits_for_a_grace_period_and_its_trace_shows_the_signal() {
    let slow = system("slow-drain", |world| {
        world.host("worker", || async {
            sigterm().await;
            sleep(ms(5_000)).await;
        });
        world.client("client", || sleep(ms(100)));
    });
    let mut plan = holdover::search::quiet(().into());
    let fault =
        Fault::Terminate { host: "worker".into(), grace_us: 3_000_000, restart_after_us: 0 };
    plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 50_000 }, fault });
    let spans = Trace::of(&slow.into(), &plan).unwrap().faults;
    let spans: Vec<_> =
        spans.iter().map(|span| (span.effect, span.begins.at / 1_000_000)).collect();
    assert_eq!(spans, [(Effect::Message, 50), (Effect::Down, 3_050)]);
}

#[test]
fn the_verdict_names_a_handler_that_cannot_be_called() {
    use tokio::signal::unix::{SignalKind, signal};

    let listens = crate::host(|| async { drop(signal(SignalKind::terminate())) });
    let caveats = listens.sweep().runs(1).run().caveats();
    assert!(caveats.iter().any(|caveat| caveat.contains("SIGTERM handler")), "{caveats:?}");
}

#[test]
fn heartbeats_continue_while_one_thread_and_its_packet_are_frozen() {
    let before_write = Trigger::BeforePacket { from: "worker".into(), to: "store".into(), nth: 1 };
    for (trigger, nth) in [(before_write, None), (Trigger::At { at_us: 50_000 }, Some(2))] {
        let mut world = World::new(Seed(1), WorldConfig::default());
        world.host("store", || async {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            listener.accept().await.unwrap().0.read_u8().await.unwrap();
            emit("written");
        });
        world.host("worker", || async {
            std::thread::spawn(|| {
                let mut stream = std::net::TcpStream::connect("store:80").unwrap();
                std::thread::sleep(ms(100));
                io::Write::write_all(&mut stream, &[1]).unwrap();
                std::thread::sleep(ms(50));
                emit("continued");
            });
            for _ in 0..2 {
                sleep(ms(400)).await;
                emit("heartbeat");
            }
        });
        let fault = Fault::FreezeOne {
            host: "worker".into(),
            unit: ExecutionUnit::Thread,
            nth,
            for_us: 1_000_000,
        };
        world.plan(PlannedFault { trigger, fault }).unwrap();
        let _ = world.run_for(ms(2_000));
        let mut events: Vec<&str> =
            world.records().iter().map(|record| *record.event.get().unwrap()).collect();
        events[2..].sort_unstable();
        assert_eq!(events, ["heartbeat", "heartbeat", "continued", "written"], "{nth:?}");
    }
}
