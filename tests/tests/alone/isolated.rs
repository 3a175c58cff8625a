//! holdover's API on isolated hosts, without `holdover-unchanged`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::{BTreeMap, HashSet};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{env, fs, thread};

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::message::delivery;
use holdover::prelude::*;
use holdover::process::{Limits, isolate};
use holdover::run::Run;
use holdover::system::{AnySystem, Closure};
use holdover_engine::world::{self, RestartPolicy, RunEnd, WorldConfig};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tracing_subscriber::prelude::*;

const SECOND: Duration = Duration::from_secs(1);
const SECOND_US: u64 = 1_000_000;

/// Runs the hosts for ten seconds. Returns each event after the second in which it was emitted.
fn timeline(
    is_isolated: bool,
    faults: &[(Trigger, Fault)],
    build: impl Fn(&mut World),
) -> Vec<String> {
    let mut world = World::new(Seed(1), WorldConfig::default());
    if is_isolated {
        isolate(&mut world, Limits::default());
    }
    build(&mut world);
    for (trigger, fault) in faults.iter().cloned() {
        world.plan(PlannedFault { trigger, fault }).unwrap();
    }
    let end = world.run_for(10 * SECOND);
    assert!(matches!(end, RunEnd::Idle | RunEnd::Deadline), "{end:?}");
    let line = |record: &world::Record| {
        format!("{} {}", record.at_ns / 1_000_000_000, record.event).replace('"', "")
    };
    world.records().iter().map(line).collect()
}

fn same_in_both_modes(faults: &[(Trigger, Fault)], build: impl Fn(&mut World)) -> Vec<String> {
    let isolated = timeline(true, faults, &build);
    assert_eq!(isolated, timeline(false, faults, &build));
    isolated
}

fn at(seconds: u64) -> Trigger {
    Trigger::At { at_us: seconds * SECOND_US }
}

fn crash() -> Fault {
    Fault::Crash { host: "a".into(), restart_after_us: SECOND_US }
}

fn client<F: Future<Output: world::Ended> + 'static>(main: fn() -> F) -> Closure {
    system("isolated", move |world| world.client("a", main)).isolated()
}

fn run(system: impl Into<AnySystem>) -> Run {
    let system = system.into();
    holdover::run::run(&system, &holdover::search::quiet(system.simplest())).unwrap()
}

#[track_caller]
fn assert_finding(system: impl Into<AnySystem>, class: &str, text: &str) {
    let finding = run(system).finding.expect("a finding");
    assert!(finding.class() == class && finding.explanation().contains(text), "{finding:?}");
}

#[test]
fn each_start_has_initial_statics_and_a_copy_of_its_captures() {
    static ZEROED: AtomicU64 = AtomicU64::new(0);
    static LOCKED: Mutex<u64> = Mutex::new(7);
    ZEROED.store(50, SeqCst);
    let mut held = LOCKED.lock().unwrap();
    *held = 60;
    let captured = Arc::new(AtomicU64::new(3));
    let kill = Fault::Kill { host: "a".into(), restart_after_us: SECOND_US };
    let events = timeline(true, &[(at(1), crash()), (at(3), kill)], |world| {
        for name in ["a", "b"] {
            let captured = Arc::clone(&captured);
            world.host(name, move || {
                emit([
                    ZEROED.fetch_add(1, SeqCst),
                    *LOCKED.lock().unwrap(),
                    captured.fetch_add(1, SeqCst),
                ]);
                async {}
            });
        }
    });
    assert_eq!(events, ["0 [0, 7, 3]", "0 [0, 7, 3]", "2 [0, 7, 3]", "4 [0, 7, 3]"]);
    assert_eq!(captured.load(SeqCst), 3);
}

#[test]
fn facts_about_the_host() {
    let lose =
        Fault::LoseMessage { from: "a".into(), to: "a".into(), kind: "job".into(), times: 1 };
    let events = same_in_both_modes(&[(at(0), lose)], |world| {
        world.host("a", || async {
            holdover::time::sleep(SECOND).await;
            emit((world::host_name(), world::since_start().unwrap().as_secs(), world::restores()));
            emit([delivery("a", "job"), delivery("a", "job")]);
            emit((world::random("label").get_seed(), holdover::time::unix_now().unix_ms() / 1000));
        });
    });
    assert_eq!(events[..2], ["1 (Some(a), 1, 0)", "1 [Never, Once]"]);
}

#[test]
fn faults_at_a_failpoint() {
    let (host, for_us) = (|| "a".to_owned(), 3 * SECOND_US);
    for (fault, expected) in [
        (
            Fault::Stall { host: host(), point: "commit".into(), for_us },
            ["1 other task", "3 committed"],
        ),
        (Fault::Freeze { host: host(), for_us }, ["3 committed", "4 other task"]),
        (crash(), ["1 committed", "2 other task"]),
    ] {
        let trigger = Trigger::Point { host: host(), name: "commit".into(), nth: 1 };
        let events = same_in_both_modes(&[(trigger, fault)], |world| {
            world.host("a", || async {
                tokio::spawn(async {
                    sleep(SECOND).await;
                    emit("other task");
                });
                point("commit").await;
                emit("committed");
            });
        });
        assert_eq!(events, expected);
    }
}

#[test]
fn a_crash_does_not_separate_events_that_are_emitted_together() {
    let trigger = Trigger::Event { kind: "str".into(), nth: 1, host: None };
    let events = same_in_both_modes(&[(trigger, crash())], |world| {
        world.host("a", || async {
            world::emit_together(vec!["x", "y"]);
            emit("z");
        });
    });
    assert_eq!(events, ["0 x", "0 y", "1 x", "1 y", "1 z"]);
}

#[test]
fn exit_keeps_unsynced_files_and_fail_stop_loses_them() {
    let events = same_in_both_modes(&[], |world| {
        world.host("a", || async {
            emit(holdover::fs::exists("/unsynced"));
            holdover::fs::write("/unsynced", "x").unwrap();
            match world::since_start().unwrap().as_secs() {
                0 => world::exit(1).await,
                1 => world::fail_stop(2 * SECOND).await,
                _ => return,
            };
        });
        world.restart_policy("a", RestartPolicy::on_failure().delay(SECOND));
    });
    assert_eq!(events, ["0 false", "1 true", "3 false"]);
}

#[test]
fn an_event_after_an_interrupted_sync_counts_if_the_data_survives() {
    let trigger = Trigger::Point { host: "a".into(), name: world::SYNC.into(), nth: 1 };
    let kill = Fault::Kill { host: "a".into(), restart_after_us: SECOND_US };
    for (fault, expected) in [(kill, "0 committed"), (crash(), "1 committed")] {
        let events = same_in_both_modes(&[(trigger.clone(), fault)], |world| {
            world.host("a", || async {
                if !holdover::fs::exists("/log") {
                    holdover::fs::write("/log", "entry").unwrap();
                    holdover::fs::File::open("/log").unwrap().sync_all().unwrap();
                    emit("committed");
                }
            });
        });
        assert_eq!(events, [expected]);
    }
}

#[test]
fn a_host_drains_after_sigterm() {
    let terminate =
        Fault::Terminate { host: "a".into(), grace_us: 5 * SECOND_US, restart_after_us: SECOND_US };
    let events = same_in_both_modes(&[(at(1), terminate)], |world| {
        world.host("a", || async {
            emit("started");
            world::sigterm().await;
            sleep(SECOND).await;
            emit("drained");
        });
    });
    assert_eq!(events, ["0 started", "2 drained", "3 started"]);
}

#[test]
fn failures_of_host_code_are_findings() {
    assert_finding(
        client(|| async { ensure!("cheap", false, "it costs 5") }),
        "cheap",
        "it costs 5",
    );
    assert_finding(client(|| async { Err("refused") }), "client-succeeds", "refused");
    assert_finding(
        client(|| async { _ = thread::spawn(|| panic!("in a thread")).join() }),
        "panic",
        "in a thread",
    );
    let replaces_the_hook = client(|| async {
        std::panic::set_hook(Box::new(|_| {}));
        let _ = tokio::spawn(async { panic!("in a task") }).await;
    });
    assert_finding(replaces_the_hook, "panic", "in a task");
}

#[test]
fn a_stack_overflow_is_a_finding() {
    fn recurse(depth: u64) -> u64 {
        let frame = std::hint::black_box([depth; 512]);
        if depth == u64::MAX { 0 } else { recurse(depth + 1) + std::hint::black_box(&frame)[0] }
    }
    assert_finding(client(|| async { emit(recurse(0)) }), "host-succeeds", "stack overflow");
}

#[test]
fn in_process_features_are_refused() {
    for (system, feature) in [
        (client(|| async { _ = holdover::net::TcpStream::connect("a:80").await }), "holdover::net"),
        (
            client(|| async { _ = holdover::net::UdpSocket::bind("0.0.0.0:80").await }),
            "holdover::net",
        ),
        (client(|| async { world::show(&1) }), "show"),
        (client(|| async { world::by_hand().crash("a") }), "by_hand"),
    ] {
        assert_finding(system, "all-is-simulated", feature);
    }
}

#[test]
fn blocking_functions_are_hosts() {
    let events = timeline(true, &[], |world| {
        world.blocking_host("a", || {
            emit(env::args().collect::<Vec<_>>());
            thread::sleep(6 * SECOND);
        });
        world.restart_policy("a", RestartPolicy::always().delay(SECOND));
    });
    assert_eq!(events, ["0 [a]", "7 [a]"]);
    let exits = |status: u8| {
        system("exit", move |world| world.blocking_client("a", move || ExitCode::from(status)))
            .isolated()
    };
    assert_eq!(run(exits(0)).finding, None);
    assert_finding(exits(3), "client-succeeds", "exit status 3");
    let server_fails = system("error", |world| {
        world.blocking_host("server", || Err("no database"));
        world.client("a", || sleep(SECOND));
    });
    assert_finding(server_fails.isolated(), "host-succeeds", "no database");
}

#[test]
#[should_panic = "add `.isolated()`"]
fn a_blocking_function_needs_isolation() {
    World::new(Seed(1), WorldConfig::default()).blocking_host("a", || {});
}

fn reject<E: std::fmt::Debug + 'static>() -> Rule<()> {
    Rule::new("rejected", "There is no event.", ()).on(|(), event: &E| Err(format!("{event:?}")))
}

#[test]
fn typed_events_reach_rules() {
    #[derive(Debug, Serialize, Deserialize)]
    #[serde(tag = "kind")]
    enum Tagged {
        Members { names: HashSet<u8> },
    }
    let tagged = client(|| async { emit(Tagged::Members { names: (0..20).collect() }) });
    assert_finding(tagged.event::<Tagged>().rule(reject::<Tagged>), "rejected", "Members");
    let not_json = client(|| async { emit(BTreeMap::from([((1_u8, 2_u8), f64::NAN)])) });
    let not_json =
        not_json.event::<BTreeMap<(u8, u8), f64>>().rule(reject::<BTreeMap<(u8, u8), f64>>);
    assert_finding(not_json, "rejected", "{(1, 2): NaN}");
    assert_finding(client(|| async { emit("text") }).rule(reject::<&str>), "rejected", "text");
}

#[test]
fn an_event_that_a_rule_cannot_read_fails_the_run() {
    #[derive(Debug, Serialize, Deserialize)]
    struct Paid {
        #[serde(skip)]
        _cents: u64,
    }
    let pays = || client(|| async { emit(Paid { _cents: 5 }) });
    assert_eq!(run(pays().rule(reject::<u8>)).finding, None);
    assert_finding(pays().rule(reject::<Paid>), "panic", "add `.event::<");
    assert_finding(
        pays().event::<Paid>().rule(reject::<Paid>),
        "panic",
        "it became `Paid { _cents: 0 }`",
    );
}

fn log_receipt() {
    tracing::info!(target: "holdover", resource = "till", worker = "a", epoch = 1, "lease-renewed");
}

#[test]
fn receipts_reach_rules_and_the_hosts_own_subscriber() {
    static LOGGED: AtomicU64 = AtomicU64::new(0);
    struct Counter;
    impl<S: tracing::Subscriber> tracing_subscriber::Layer<S> for Counter {
        fn on_event(&self, _: &tracing::Event<'_>, _: tracing_subscriber::layer::Context<'_, S>) {
            LOGGED.fetch_add(1, SeqCst);
        }
    }
    let expected = run(system("in-process", |world| world.client("a", || async { log_receipt() })))
        .records
        .remove(0);
    let with_global = client(|| async {
        tracing_subscriber::registry().with(Counter).init();
        thread::spawn(log_receipt).join().unwrap();
        tracing::debug!("not a receipt");
        assert_eq!(LOGGED.load(SeqCst), 2);
    });
    let with_scoped = client(|| async {
        tracing::dispatcher::with_default(
            &world::heard_by(tracing_subscriber::registry().into()),
            log_receipt,
        );
    });
    for system in [client(|| async { log_receipt() }), with_global, with_scoped] {
        let Run { finding, records, .. } = run(system);
        assert_eq!((finding, records.len()), (None, 1));
        assert_eq!((&records[0].event, &records[0].unsaid), (&expected.event, &expected.unsaid));
    }
    let verbose = client(|| async {
        tracing::debug!(target: "holdover", resource = "r", worker = "w", epoch = 1, "takeover-complete");
    });
    let summary = holdover::report::terminal::summary(&verbose.sweep().runs(1).run());
    assert!(summary.contains("has the level DEBUG"), "{summary}");
    let hidden = client(|| async {
        tracing::subscriber::with_default(tracing_subscriber::registry(), log_receipt);
    });
    assert_finding(hidden, "evidence-is-whole", "heard_by");
}

/// Its server counts requests in a static, and its rule asks for the count afterwards.
struct Counting;

async fn next_count() -> std::io::Result<u64> {
    TcpStream::connect("server:80").await?.read_u64().await
}

impl System for Counting {
    type Work = ();

    fn name(&self) -> String {
        "counting".into()
    }

    fn work(&self) -> impl Strategy<Value = ()> {
        Just(())
    }

    fn build(&self, world: &mut World, (): &()) {
        static COUNT: AtomicU64 = AtomicU64::new(0);
        world.event::<u64>();
        world.host("server", || async {
            let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            while let Ok((mut stream, _)) = listener.accept().await {
                let _ = stream.write_u64(COUNT.fetch_add(1, SeqCst) + 1).await;
            }
        });
        world.client("a", || async {
            emit(format!(
                "{:?} {:?} {}",
                (0..9).collect::<HashSet<_>>(),
                thread::current().id(),
                std::process::id()
            ));
            next_count().await.map(emit)
        });
        world.start_after("a", "server");
    }

    fn rules(&self, (): &()) -> Rules {
        let rule = Rule::new("inspected", "The inspection fails.", 0).on(|last, count: &u64| {
            *last = *count;
            Ok(())
        });
        rule.afterwards(
            |&mut last| async move { Err(format!("{last} then {:?}", next_count().await)) },
        )
        .into()
    }
}

#[test]
fn an_inspection_sees_the_rules_state_and_the_hosts() {
    assert_finding(Counting.isolated(), "inspected", "1 then Ok(2)");
}

#[test]
fn a_run_does_not_depend_on_the_state_of_the_test_process() {
    const IS_CHILD: &str = "ISOLATED_IS_CHILD";
    let digest = || hex::encode(run(Counting.isolated()).digest);
    if env::var_os(IS_CHILD).is_some() {
        return println!("{}", digest());
    }
    // Fills glibc's caches of name services, stacks and arenas.
    let lookup = || std::net::ToSocketAddrs::to_socket_addrs("localhost:80").unwrap().count();
    thread::scope(|scope| (0..40).for_each(|_| _ = scope.spawn(lookup)));
    let mut child = Command::new(env::current_exe().unwrap());
    child
        .args(["does_not_depend_on_the_state", "--nocapture"])
        .env(IS_CHILD, "1")
        .current_dir("..");
    let output = String::from_utf8(child.output().unwrap().stdout).unwrap();
    assert!(output.contains(&digest()), "{output}");
}

#[test]
fn a_host_has_no_privileges_and_changes_no_real_file() {
    let directory = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let path = directory.path().join("file");
    fs::write(&path, "real").unwrap();
    let events = timeline(true, &[], |world| {
        let path = path.clone();
        world.blocking_client("a", move || {
            emit(fs::read_to_string(&path)?);
            fs::write(&path, "simulated")?;
            fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(0o400))?;
            emit(fs::write(&path, "read-only").is_ok());
            fs::read_to_string(&path).map(emit)
        });
    });
    assert_eq!(events, ["0 real", "0 false", "0 simulated"]);
    assert_eq!(fs::read_to_string(path).unwrap(), "real");
}

#[test]
fn only_in_process_verdicts_warn_of_shared_statics() {
    let warns = |system: Closure| {
        system.sweep().runs(1).run().caveats().concat().contains("share one process")
    };
    let empty = system("empty", |world| world.client("a", || async {}));
    assert!(warns(empty.clone()) && !warns(empty.isolated()));
}
