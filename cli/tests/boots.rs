//! Runs that share start-ups: boot seeds, aligned starts, backoff and early ends.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::cell::Cell;
use std::collections::BTreeSet;
use std::io;
use std::ops::ControlFlow;
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover::accept::Acceptance;
use holdover::fault::{Fault, FaultKind, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream};
use holdover::plan::{Plan, StartUps};
use holdover::process::Program;
use holdover::proptest::strategy::{Just, Strategy};
use holdover::random::Seed;
use holdover::rule::{Rule, Rules, holds};
use holdover::run::{Run, run};
use holdover::search::Origin;
use holdover::system::{AnySystem, Environment, System};
use holdover::time::{sleep, timeout};
use holdover::world::{HostOptions, RestartPolicy, World, since_start};
use holdover_harness::sweep::{Execution, Sweep};
use serde::Serialize;

const SECOND: Duration = Duration::from_secs(1);
const SECOND_US: u64 = 1_000_000;
const HEAL_AT: Duration = Duration::from_secs(50);
const OPTIONS: HostOptions = HostOptions { plain_timers: false };

#[derive(Debug, Serialize)]
struct Charged;

/// A system that counts as that of a system file, whose hosts may also be closures.
struct Shop(Arc<dyn Fn(&mut World) + Send + Sync>, Environment);

impl System for Shop {
    type Work = ();

    fn name(&self) -> String {
        "shop".into()
    }

    fn work(&self) -> impl Strategy<Value = ()> {
        Just(())
    }

    fn build(&self, world: &mut World, (): &()) {
        (self.0)(world);
    }

    fn rules(&self, (): &()) -> Rules {
        let once = Rule::new("charged-once", "The order is charged once.", 0);
        Rules::none().with(once.on(|count, _: &Charged| {
            *count += 1;
            holds(*count == 1, || "it was charged again".into())
        }))
    }

    fn environment(&self) -> Environment {
        self.1.clone()
    }

    fn is_from_file(&self) -> bool {
        true
    }
}

/// The client submits and exits immediately.
fn shop(build: impl Fn(&mut World) + Send + Sync + 'static) -> Shop {
    let build = move |world: &mut World| {
        build(world);
        world.program_client("submit", ["true"]);
    };
    Shop(Arc::new(build), Environment::default())
}

fn at(at_us: u64, fault: Fault) -> PlannedFault {
    PlannedFault { trigger: Trigger::At { at_us }, fault }
}

fn kill(at_us: u64, restart_after_us: u64) -> PlannedFault {
    at(at_us, Fault::Kill { host: "worker".into(), restart_after_us })
}

fn run_with(shop: Shop, faults: Vec<PlannedFault>) -> Run {
    let plan =
        Plan { faults, quiet_us: Some(34 * SECOND_US), ..Plan::new(().into(), 50 * SECOND_US) };
    run(&shop.into(), &plan).unwrap()
}

fn worker(script: &str) -> Program {
    Program::new("sh").args(["-c", &format!("echo event=started; {script}")])
}

fn starts_ms(run: &Run) -> Vec<u64> {
    run.records.iter().map(|record| record.at_ns / 1_000_000).collect()
}

#[test]
fn starts_are_aligned_in_proportion_to_the_downtime() {
    let system = || {
        shop(|world| {
            world.client("migrate", || sleep(Duration::from_millis(30)));
            world.program("worker", worker("exec sleep 1000").after("migrate"));
        })
    };
    let faults = vec![
        kill(1_010_000, 20_000),
        // This fault kills the process at the instant of its start, before it prints.
        PlannedFault { trigger: Trigger::After { at_us: Some(1_125_000) }, ..kill(0, 0) },
        at(2_100_000, Fault::Crash { host: "worker".into(), restart_after_us: 1_500_000 }),
        kill(5_000_000, 20_000_000),
    ];
    assert_eq!(starts_ms(&run_with(system(), faults.clone())), [250, 1_250, 4_000, 28_000]);

    let unshared =
        Plan { faults, start_ups: StartUps::Unshared, ..Plan::new(().into(), 50 * SECOND_US) };
    let unshared = run(&system().into(), &unshared).unwrap();
    assert_eq!(starts_ms(&unshared), [30, 1_030, 1_125, 3_600, 25_000]);
}

#[test]
fn a_configured_longest_fault_limits_the_delay() {
    let Shop(build, environment) = shop(|world| world.program("worker", worker("exec sleep 1000")));
    let system = Shop(build, environment.longest_fault(5 * SECOND));
    assert_eq!(starts_ms(&run_with(system, vec![kill(10_000, 5 * SECOND_US)])), [0, 5_125]);
}

/// The worker fails from its second start until `recovers_at_s`.
fn failing_worker(recovers_at_s: u64, policy: RestartPolicy) -> Run {
    let until = holdover_engine::world::START_UNIX_NS / 1_000_000_000 + recovers_at_s;
    let script = format!(
        "[ -e /tmp/holdover-lock ] && [ $(date +%s) -lt {until} ] && exit 3
         : >/tmp/holdover-lock; exec sleep 10000"
    );
    let system = shop(move |world| {
        world.program("worker", worker(&script));
        world.restart_policy("worker", policy);
    });
    run_with(system, vec![kill(SECOND_US, 0)])
}

#[test]
fn default_restarts_back_off_until_faults_heal() {
    let run = failing_worker(55, RestartPolicy::always());
    let starts = starts_ms(&run);
    assert_eq!(run.finding, None);
    assert!(starts.iter().filter(|ms| **ms < 50_000).count() <= 12, "{starts:?}");
    assert!((55_000..=64_000).contains(starts.last().unwrap()), "{starts:?}");

    let explicit = starts_ms(&failing_worker(20, RestartPolicy::always().delay(SECOND)));
    assert!(explicit.len() > 15, "{explicit:?}");
    assert!(explicit.windows(2).all(|pair| (1_000..=1_125).contains(&(pair[1] - pair[0]))));
}

#[test]
fn backoff_does_not_hide_a_crash_loop() {
    let finding = failing_worker(10_000, RestartPolicy::always()).finding.unwrap();
    assert!(finding.explanation().contains("crash loop"), "{finding:?}");
}

/// Leases one job for 30 seconds. If `charges`, it charges the order when the job is first finished.
async fn store(charges: bool) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let (mut leased_until, mut is_done) = (Duration::ZERO, false);
    loop {
        let (stream, _) = listener.accept().await?;
        let (mut request, now) = ([0], since_start().unwrap());
        let _ = timeout(SECOND, stream.peek(&mut request)).await;
        let is_granted = request == *b"c" && !is_done && now >= leased_until;
        if is_granted {
            leased_until = now + 30 * SECOND;
        } else if request == *b"f" && !std::mem::replace(&mut is_done, true) && charges {
            holdover::emit(Charged);
        }
        let _ = stream.try_read(&mut request);
        let _ = stream.try_write(&[is_granted.into()]);
    }
}

async fn ask(request: &[u8]) -> bool {
    let exchange = async {
        let (stream, mut response) = (TcpStream::connect("store:80").await?, [0]);
        stream.writable().await?;
        stream.try_write(request)?;
        stream.peek(&mut response).await.map(|_| response == [1])
    };
    matches!(timeout(SECOND, exchange).await, Ok(Ok(true)))
}

/// Without `is_atomic`, a worker that dies after the charge leaves the job to be charged again.
fn leasing(is_atomic: bool) -> Shop {
    let Shop(build, environment) = shop(move |world| {
        world.host_with("store", OPTIONS, move || async move { store(is_atomic).await.unwrap() });
        for name in ["worker", "worker-2"] {
            world.host_with(name, OPTIONS, move || async move {
                loop {
                    if ask(b"c").await {
                        holdover::emit("working");
                        if !is_atomic {
                            holdover::emit(Charged);
                        }
                        sleep(SECOND / 2).await;
                        ask(b"f").await;
                    }
                    sleep(SECOND).await;
                }
            });
        }
    });
    Shop(build, environment.never_crashes("store"))
}

#[test]
fn a_lease_expires_before_a_run_ends_early() {
    let faults = || vec![kill(100_000, 100_000)];
    assert_eq!(run_with(leasing(false), faults()).finding.unwrap().class(), "charged-once");
    let correct = run_with(leasing(true), faults());
    assert!(correct.finding.is_none() && correct.simulated > HEAL_AT, "{correct:?}");

    let harmless = run_with(leasing(false), vec![kill(900_000, 100_000)]);
    assert!(harmless.finding.is_none() && harmless.simulated < 40 * SECOND, "{harmless:?}");
}

#[test]
fn a_run_waits_for_late_faults_and_for_timers_that_a_fault_started() {
    let retrying = |is_repeated: bool| {
        shop(move |world| {
            let starts = Rc::new(Cell::new(0));
            world.host_with("worker", OPTIONS, move || {
                let is_restart = starts.replace(starts.get() + 1) > 0;
                async move {
                    sleep(u32::from(is_restart) * 42 * SECOND).await;
                    if is_repeated || !is_restart {
                        holdover::emit(Charged);
                    }
                }
            });
        })
    };
    assert!(run_with(retrying(true), vec![kill(SECOND_US, 0)]).finding.is_some());
    assert_eq!(run_with(retrying(false), vec![kill(SECOND_US, 0)]).finding, None);
    assert_eq!(run_with(retrying(false), vec![kill(48 * SECOND_US, 0)]).faults_fired.len(), 1);
}

#[test]
fn a_held_host_is_released_and_acts() {
    let system = shop(|world| {
        world.host_with("worker", OPTIONS, || async {
            holdover::emit(Charged);
            sleep(2 * SECOND).await;
            if since_start() > Some(40 * SECOND) {
                holdover::emit(Charged);
            }
        });
    });
    let freeze = Fault::Freeze { host: "worker".into(), for_us: 45 * SECOND_US };
    assert!(run_with(system, vec![at(SECOND_US, freeze)]).finding.is_some());
}

#[test]
fn only_a_measured_takeover_shortens_runs() {
    let quiet_us = |sweep: &Sweep| sweep.plan(Seed(0)).quiet_us;
    let buggy = Sweep::new(leasing(false));
    assert!((33 * SECOND_US..40 * SECOND_US).contains(&quiet_us(&buggy).unwrap()));
    assert_eq!(buggy.runs(40).first_failure().unwrap().finding.class(), "charged-once");
    assert!(Sweep::new(leasing(true)).runs(40).run().holds());
    assert_eq!(quiet_us(&Sweep::new(shop(|_| ()))), None);
}

#[test]
fn blocks_of_seeds_share_a_boot_seed() {
    let sweep = Sweep::new(shop(|world| world.host_with("worker", OPTIONS, || async {})));
    let boot_seed = |plan: &Plan| plan.start_ups.boot_seed().map(|seed| seed.0);
    let all: Vec<_> = (0..1_024).map(|seed| boot_seed(&sweep.plan(Seed(seed)))).collect();
    assert!((0..).zip(&all).all(|(seed, one)| one.is_none_or(|one| one == seed / 256)));
    assert!((40..90).contains(&all.iter().filter(|one| one.is_none()).count()));

    let search = sweep.clone().from_seed(1_024).search();
    for (origin, plan) in (0..60).map(|run| search.plan(run)) {
        match origin {
            Origin::Matrix { .. } => assert_eq!(boot_seed(&plan), Some(0)),
            Origin::Mutant { .. } => assert_eq!(boot_seed(&plan), Some(4)),
            Origin::Seed(seed) => assert_eq!(plan, sweep.plan(seed)),
        }
    }

    let own = all[120..260].iter().filter(|one| one.is_none()).count();
    assert!(own > 1);
    let independent = f64::from(u8::try_from(own + 2).unwrap());
    assert_eq!(sweep.seeds(120..260).run().failure_rate_below(), Some(3.0 / independent));
}

/// The worker connects once, at its start, unless it `retries`.
fn starting(retries: bool) -> AnySystem {
    let connect = if retries {
        "until echo >/dev/tcp/store/80; do sleep 1; done"
    } else {
        "echo >/dev/tcp/store/80"
    };
    let system = holdover::system("shop", move |world| {
        world.host_with("store", OPTIONS, || async { store(false).await.unwrap() });
        world.program_client("worker", Program::new("bash").args(["-c", connect]).after("store"));
    });
    system.environment(Environment::default().only([FaultKind::DnsFailure])).shared_boots()
}

#[test]
fn start_up_code_meets_faults() {
    let failure = Sweep::new(starting(false)).runs(6).first_failure().unwrap();
    let kinds: BTreeSet<_> = failure.plan.faults.iter().map(|one| one.fault.kind()).collect();
    assert_eq!(kinds, [FaultKind::DnsFailure].into());
    assert!(Sweep::new(starting(true)).runs(6).run().holds());
}

/// A sweep of a client that succeeds if the file `mode` was `good` at its start.
fn reading_at_start_up(directory: &Path) -> Sweep {
    let script = "read mode <mode; echo >/dev/tcp/store/80; [ $mode = good ]";
    let program = Program::new("bash").args(["-c", script]).current_dir(directory).after("store");
    let system = holdover::system("shop", move |world| {
        world.host_with("store", OPTIONS, || async { store(false).await.unwrap() });
        world.program_client("worker", program.clone());
    });
    Sweep::new(system.environment(Environment::default().only([])).shared_boots())
        .seeds(0..3)
        .jobs(1)
}

#[test]
fn images_do_not_outlive_a_sweep_and_a_failure_must_recur_without_them() {
    let directory = tempfile::tempdir().unwrap();
    let set_mode = |mode: &str| std::fs::write(directory.path().join("mode"), mode).unwrap();
    set_mode("bad\n");
    let sweep = reading_at_start_up(directory.path());
    let (stale, off) = (sweep.clone().cached(), sweep.clone().without_boot_images().cached());
    for sweep in [&sweep, &stale, &off] {
        let outcome = sweep.run();
        assert_eq!((outcome.failures.len(), outcome.divergences.len()), (3, 0));
    }

    set_mode("good\n");
    assert!(sweep.run().found_nothing() && off.run().found_nothing());
    let mut execution = Execution::new(&stale, None);
    execution.run(&mut |_| ControlFlow::Continue(()));
    let (outcome, results) = execution.finish(false);
    let report = results.divergence_report().unwrap();
    assert!(!outcome.holds() && report.contains("--no-boot-images"), "{report}");
    let table = Acceptance::new(stale).seeds(1).run().unwrap();
    assert!(table.findings[0].1.explanation().contains("--no-boot-images"));
}
