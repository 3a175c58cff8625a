//! Servers that keep failing after faults have healed, and servers that only seem to.

use std::cell::Cell;
use std::future::pending;
use std::time::Duration;

use holdover::fault::{Fault, GoneFault, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::run::{Run, run};
use holdover::system::{AnySystem, Closure, Environment};
use holdover::time::sleep;
use holdover::world::{RestartPolicy, exit, since_start};

const SECOND: Duration = Duration::from_secs(1);

fn run_with(system: impl Into<AnySystem>, fault: Fault) -> Run {
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 500_000 }, fault }];
    let plan = Plan { faults, heal_at_us: 1_000_000, ..holdover::search::quiet(().into()) };
    run(&system.into(), &plan).unwrap()
}

fn killed(system: impl Into<AnySystem>) -> Run {
    run_with(system, Fault::Kill { host: "server".into(), restart_after_us: 100_000 })
}

/// `life` gives the duration and exit status of each start, or `None` for one that stays up.
fn shop(life: fn(u32) -> Option<(Duration, i32)>) -> Closure {
    holdover::system("shop", move |world| {
        let starts = Cell::new(0);
        world.host("server", move || {
            let start = starts.replace(starts.get() + 1);
            async move {
                if let Some((lasts, status)) = life(start) {
                    sleep(lasts).await;
                    exit(status).await;
                }
            }
        });
        world.host("database", pending);
        world.client("buyer", || sleep(10 * SECOND));
    })
}

#[test]
fn a_loop_is_a_finding_at_any_usual_pace() {
    let quick = shop(|start| (start > 0).then_some((Duration::ZERO, 3)));
    let slow = shop(|start| (start > 0).then_some((if start == 1 { 2 } else { 30 } * SECOND, 3)));
    for (system, exits) in [(quick, "failed 62 times in 61 s"), (slow, "failed 5 times")] {
        let finding = killed(system).finding.unwrap();
        assert_eq!((finding.class(), finding.host()), ("everything-settles", Some("server")));
        let explanation = finding.explanation();
        assert!(explanation.contains(exits) && explanation.contains("status 3"), "{explanation}");
    }
}

#[test]
fn the_finding_quotes_the_error_of_a_rust_host() {
    let system = holdover::system("shop", |world| {
        world.try_host("server", || async { Err("the lock file exists") });
        world.restart_policy("server", RestartPolicy::on_failure());
        world.client("buyer", || sleep(SECOND));
    });
    assert!(killed(system).finding.unwrap().explanation().ends_with("the lock file exists"));
}

#[test]
fn a_stuck_client_does_not_hide_a_loop() {
    let explanation = |fails: bool| {
        let system = holdover::system("shop", move |world| {
            world.try_host("server", move || async move {
                if fails { Err("locked") } else { pending().await }
            });
            world.restart_policy("server", RestartPolicy::on_failure());
            world.client("buyer", pending::<()>);
        });
        killed(system).finding.unwrap().explanation()
    };
    assert!(explanation(true).contains("on server: the server is in a crash loop"));
    assert!(explanation(false).starts_with("buyer had not finished"));
}

#[test]
fn a_server_that_recovers_or_is_too_slow_to_tell_passes() {
    for system in [
        shop(|start| {
            (start > 0 && since_start() < Some(55 * SECOND)).then_some((Duration::ZERO, 1))
        }),
        shop(|start| Some((SECOND, i32::from(start % 8 != 0)))),
        shop(|start| Some((if start == 1 { 2 } else { 90 } * SECOND, 1))),
    ] {
        assert_eq!(killed(system).finding, None);
    }
}

#[test]
fn only_a_failure_after_healing_extends_a_run() {
    for system in [
        shop(|_| None),
        shop(|_| Some((SECOND, 0))),
        shop(|start| (start == 1).then_some((Duration::ZERO, 1))),
    ] {
        let run = killed(system);
        assert_eq!((run.finding, run.simulated), (None, Duration::from_millis(11_500)));
    }
}

#[test]
fn a_permanent_failure_excuses_a_loop() {
    let system = shop(|_| Some((SECOND, 1)))
        .environment(Environment::default().one_may_be_gone(["database"]));
    let fault = Fault::Gone(GoneFault::Crash { host: "database".into() });
    assert_eq!(run_with(system, fault).finding, None);
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
#[test]
fn a_program_must_clear_its_stale_lock_file() {
    let finding = |on_stale_lock: &str| {
        let script = format!(
            "if [ -e /tmp/holdover-lock ]; then echo locked; {on_stale_lock}; fi
             : >/tmp/holdover-lock; exec sleep 1000"
        );
        let system = holdover::system("shop", move |world| {
            world.program("server", ["sh", "-c", &script]);
            world.client("buyer", || sleep(SECOND));
        });
        killed(system.settles_within(5 * SECOND)).finding.map(|finding| finding.explanation())
    };
    let explanation = finding("exit 7").unwrap();
    assert!(explanation.contains("status 7; its last output was:\n    locked"), "{explanation}");
    assert_eq!(finding("rm /tmp/holdover-lock; exit 7"), None);
}
