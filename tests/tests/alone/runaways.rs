//! Host code that panics, livelocks, exhausts a budget or hangs produces a finding that names the host.

use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use holdover::fault::{Cut, Fault, PlannedFault, Trigger};
use holdover::net::{TcpListener, TcpStream, UdpSocket};
use holdover::plan::Plan;
use holdover::random::Seed;
use holdover::run::Finding;
use holdover::search::Origin;
use holdover::world::{HostOptions, RunEnd, World, WorldConfig};
use holdover_harness::report::{Page, json, terminal};
use holdover_harness::sweep::{Sweep, replay_with};
use holdover_model::design::Design;
use tokio::io::AsyncWriteExt;

const REGISTERED: HostOptions = HostOptions { plain_timers: false };

/// Runs `runaway` beside a well-behaved host.
fn run_runaway<F: Future<Output = ()> + 'static>(
    config: WorldConfig,
    runaway: impl Fn() -> F + 'static,
) -> (RunEnd, World) {
    let mut world = World::new(Seed(1), config);
    world.host("calm", || async {
        let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
        let mut buffer = [0; 16];
        while socket.recv_from(&mut buffer).await.is_ok() {}
    });
    world.host_with("runaway", REGISTERED, runaway);
    (world.run_for(Duration::from_secs(10)), world)
}

#[track_caller]
fn assert_stuck<F: Future<Output = ()> + 'static>(runaway: impl Fn() -> F + 'static) {
    let (end, world) = run_runaway(WorldConfig::default(), runaway);
    assert_eq!(end, RunEnd::Stuck { host: "runaway".into() });
    assert_eq!(world.now(), Duration::from_millis(5), "time does not advance");
}

async fn until_five() {
    holdover::time::sleep(Duration::from_millis(5)).await;
}

#[cfg(tokio_unstable)]
#[test]
fn a_task_that_wakes_itself_for_ever_is_stuck() {
    assert_stuck(|| async {
        until_five().await;
        loop {
            tokio::task::yield_now().await;
        }
    });
}

#[cfg(tokio_unstable)]
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_loop_of_zero_sleeps_is_stuck() {
    assert_stuck(|| async {
        until_five().await;
        loop {
            holdover::time::sleep(Duration::ZERO).await;
        }
    });
}

#[cfg(tokio_unstable)]
#[test]
fn a_loop_of_failpoints_is_stuck() {
    assert_stuck(|| async {
        until_five().await;
        loop {
            holdover::point("again").await;
        }
    });
}

#[cfg(tokio_unstable)]
#[test]
fn tasks_that_wake_each_other_for_ever_are_stuck() {
    assert_stuck(|| async {
        until_five().await;
        let (ask, mut asked) = tokio::sync::mpsc::unbounded_channel();
        let (answer, mut answered) = tokio::sync::mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Some(()) = asked.recv().await {
                answer.send(()).unwrap();
            }
        });
        loop {
            ask.send(()).unwrap();
            answered.recv().await.unwrap();
        }
    });
}

#[test]
fn much_work_at_one_instant_is_allowed() {
    let (end, _) = run_runaway(WorldConfig::default(), || async {
        for _ in 0..100_000 {
            tokio::task::yield_now().await;
        }
    });
    assert_eq!(end, RunEnd::Deadline);
}

#[test]
fn a_run_that_uses_up_its_steps_names_the_busiest_host() {
    let config = WorldConfig { steps_max: 1_000, ..WorldConfig::default() };
    let (end, _) = run_runaway(config, || async {
        loop {
            holdover::time::sleep(Duration::from_nanos(1)).await;
        }
    });
    assert_eq!(end, RunEnd::OutOfSteps { host: "runaway".into() });
}

/// Sends much faster than packets are delivered.
async fn flood() {
    let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
    loop {
        socket.send_to(&[0; 1_000], "calm:9").await.unwrap();
        holdover::time::sleep(Duration::from_nanos(100)).await;
    }
}

#[test]
fn a_flood_of_packets_uses_up_the_memory_and_names_its_sender() {
    let config = WorldConfig { memory_max_bytes: 1 << 24, ..WorldConfig::default() };
    let (end, world) = run_runaway(config, flood);
    assert_eq!(end, RunEnd::OutOfMemory { host: "runaway".into() });
    assert!(world.steps() < 60_000, "noticed only after {} steps", world.steps());
}

#[test]
fn packets_held_by_a_partition_count_towards_memory() {
    let config = WorldConfig { memory_max_bytes: 1 << 15, ..WorldConfig::default() };
    let mut world = World::new(Seed(1), config);
    world.host_with("server", REGISTERED, || async {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        let _connection = listener.accept().await.unwrap();
        std::future::pending::<()>().await;
    });
    world.host_with("client", REGISTERED, || async {
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        holdover::time::sleep(Duration::from_millis(200)).await;
        loop {
            stream.write_all(&vec![0; 1 << 16]).await.unwrap();
            holdover::time::sleep(Duration::from_micros(10)).await;
        }
    });
    // The limit is checked on steps, and the writer eventually blocks, so another host must keep stepping.
    world.host_with("clock", REGISTERED, || async {
        loop {
            holdover::time::sleep(Duration::from_micros(10)).await;
        }
    });
    let (from, to) = ("client".into(), "server".into());
    let cut = Fault::PartitionOneWay { from, to, for_us: 60_000_000, cut: Cut::Ahead };
    world.plan(PlannedFault { trigger: Trigger::At { at_us: 100_000 }, fault: cut }).unwrap();
    let end = world.run_for(Duration::from_secs(10));
    assert_eq!(end, RunEnd::OutOfMemory { host: "client".into() });
}

#[test]
fn a_panic_while_the_main_task_is_made_names_the_host() {
    let (end, _) = run_runaway(WorldConfig::default(), || {
        assert!(Instant::now().elapsed() > Duration::from_secs(1), "not configured");
        async {}
    });
    assert_panicked(&end, "runaway", "not configured");
}

#[test]
fn a_panic_in_a_destructor_names_the_host() {
    struct PanicOnDrop;
    impl Drop for PanicOnDrop {
        fn drop(&mut self) {
            panic!("do not drop me");
        }
    }
    let (end, _) = run_runaway(WorldConfig::default(), || async {
        let value = PanicOnDrop;
        until_five().await;
        drop(value);
    });
    assert_panicked(&end, "runaway", "do not drop me");
}

#[track_caller]
fn assert_panicked(end: &RunEnd, at: &str, expected: &str) {
    let RunEnd::Panicked { host, message } = end else { panic!("{end:?}") };
    assert_eq!(host, at);
    assert!(message.contains(expected), "{message}");
    assert!(message.contains("tests/tests/alone/runaways.rs:"), "no location: {message}");
}

fn sweep(seeds: u64, hosts: fn(&mut World, &Plan)) -> Sweep {
    let design = Design::named("push-before-ready").unwrap();
    holdover_reference::sweep(design).seeds(0..seeds).hosts(hosts)
}

/// Asserts that a sweep reports seed 3 as its only failure, and still runs the other seeds.
#[track_caller]
fn assert_seed_three_fails(hosts: fn(&mut World, &Plan), class: &str, parts: &[&str]) {
    let outcome = sweep(6, hosts).run();
    assert_eq!(outcome.runs, 6);
    let [failure] = &outcome.failures[..] else { panic!("{:?}", outcome.failures) };
    assert_eq!(failure.origin, Origin::Seed(Seed(3)));
    assert_eq!(failure.finding.class(), class);
    assert_eq!(failure.finding.host(), Some("extra"));

    let (system, shown) = (&outcome.sweep.system, outcome.show(failure));
    assert!(shown.has_same_digest() && shown.has_same_verdict());
    assert_eq!(shown.divergence, None);
    let replayed =
        replay_with(system, shown.saved.clone(), hosts, Duration::from_secs(30)).unwrap();
    assert!(replayed.has_same_digest() && replayed.has_same_verdict());

    let report = serde_json::to_string(&json::sweep(&outcome, &[], &[])).unwrap();
    let replay = serde_json::to_string(&json::replay(&replayed, None)).unwrap();
    for text in [
        report,
        replay,
        terminal::failure(system, &shown, failure.origin, "", Page::default()),
        terminal::replay(system, &replayed, None, Page::default()),
        failure.finding.explanation(),
    ] {
        for part in parts.iter().copied().chain(["extra"]) {
            assert!(text.contains(part), "no {part:?} in {text}");
        }
    }
}

#[test]
fn a_panic_is_a_finding_of_its_seed() {
    let hosts = |world: &mut World, plan: &Plan| {
        let is_bad = plan.seed == Seed(3);
        world.host_with("extra", REGISTERED, move || async move {
            until_five().await;
            assert!(!is_bad, "out of luck");
        });
    };
    assert_seed_three_fails(hosts, "panic", &["out of luck", "tests/tests/alone/runaways.rs:"]);
}

#[cfg(tokio_unstable)]
#[test]
fn a_busy_loop_is_a_finding_of_its_seed() {
    let hosts = |world: &mut World, plan: &Plan| {
        let is_bad = plan.seed == Seed(3);
        world.host_with("extra", REGISTERED, move || async move {
            if is_bad {
                loop {
                    tokio::task::yield_now().await;
                }
            }
        });
    };
    assert_seed_three_fails(hosts, "stuck", &["without simulated time advancing"]);
}

/// Never awaits in seed 2. It sleeps instead of spinning, to spare the CPU for other tests.
fn never_awaits(world: &mut World, plan: &Plan) {
    let is_bad = plan.seed == Seed(2);
    world.host_with("extra", REGISTERED, move || async move {
        until_five().await;
        if is_bad {
            loop {
                std::thread::sleep(Duration::from_millis(10));
            }
        }
    });
}

#[test]
fn code_that_never_awaits_is_found_with_seed_plan_and_host() {
    let limit = Duration::from_secs(1);
    let sweep = sweep(1_000_000, never_awaits).hang_after(limit).jobs(2);
    let began = Instant::now();
    let outcome = sweep.run();
    assert!(began.elapsed() < Duration::from_secs(60), "the sweep ends soon after");
    let hang =
        outcome.failures.iter().find(|failure| failure.origin == Origin::Seed(Seed(2))).unwrap();
    assert_eq!(hang.finding, Finding::Hang { host: "extra".into(), after_s: 1 });
    assert!(outcome.runs > 2, "earlier runs are kept");
    let summary = terminal::summary(&outcome);
    assert!(summary.contains("INCOMPLETE") && summary.contains("hang in 1"), "{summary}");

    // The plan can be saved without running it, and hangs again on replay.
    let shown = outcome.show(hang);
    assert_eq!(shown.saved.plan, sweep.plan(Seed(2)));
    assert_eq!(shown.saved.expected.finding, "hang");
    let replayed = replay_with(&sweep.system, shown.saved, never_awaits, limit).unwrap();
    assert!(replayed.has_same_verdict(), "{:?}", replayed.run.finding);
}

/// The hung thread must not keep the process alive.
#[test]
fn a_hung_sweep_fails_its_process_with_a_report() {
    let arguments = ["--exact", "fixture_that_hangs", "--ignored", "--nocapture"];
    let output = Command::new(std::env::current_exe().unwrap())
        .args(arguments)
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success());
    for part in ["FAILED hang: ", "found in seed 2", "extra", "did not return or yield", "plan"] {
        assert!(error.contains(part), "no {part:?} in {error}");
    }
}

#[test]
#[ignore = "hangs on purpose: another test runs it in a process of its own"]
fn fixture_that_hangs() {
    sweep(100, never_awaits).hang_after(Duration::from_secs(1)).assert_holds();
}

/// A system whose client hangs whenever a fault delays its request.
fn hangs_under_faults() -> Sweep {
    let system = holdover::system("late", |world| {
        world.client("client", || async {
            holdover::point("request").await;
            while holdover::world::since_start() != Some(Duration::ZERO) {
                std::thread::park();
            }
        });
    });
    system.sweep().hang_after(Duration::from_secs(1))
}

#[test]
fn a_hang_while_the_matrix_is_built_is_reported() {
    let outcome = hangs_under_faults().run();
    assert_eq!(outcome.runs, 1);
    assert_eq!(outcome.failures[0].finding, Finding::Hang { host: "client".into(), after_s: 1 });
    assert_eq!(outcome.failures[0].plan.faults.len(), 1);
}

#[test]
fn a_hang_ends_an_acceptance_table() {
    let table = holdover::accept::Acceptance::new(hangs_under_faults()).run().unwrap();
    assert!(table.left_out > 0 && !table.is_accepted());
}

#[test]
fn a_host_that_returns_an_error_is_a_finding() {
    let end = |result: Result<(), &'static str>| {
        let mut world = World::new(Seed(1), WorldConfig::default());
        world.try_host("server", move || async move { result });
        world.host("inferred", std::future::pending);
        world.run_for(Duration::from_millis(10))
    };
    assert_eq!(end(Ok(())), RunEnd::Deadline);
    let RunEnd::Broken { host, rule, explanation } = end(Err("no port")) else { panic!() };
    assert_eq!((&*host, &*rule), ("server", "host-succeeds"));
    assert!(explanation.ends_with("no port"));
}
