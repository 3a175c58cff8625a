//! The search and the reports with programs as hosts.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::BTreeSet;
use std::time::Duration;

use holdover::fault::{FaultKind, Trigger};
use holdover::net::TcpListener;
use holdover::process::Program;
use holdover::report::{Page, terminal};
use holdover::search::{Origin, quiet};
use holdover::shrink::Effort;
use holdover::sweep::{EndsAt, Shown, Sweep};
use holdover::time::sleep;
use holdover::trace::Trace;
use holdover::world::{HostOptions, since_start};

const SETUP_REQUESTS: u64 = 5;

const WORKER: &str = r#"
    send() { printf -v request '%s HTTP/1.1\r\n\r\n' "$1"; cat <<< "$request" > /dev/tcp/store/80; }
    for part in a b c d e; do send "GET /config/$part"; done
    sleep 0.1; echo ready; sleep 1
    send 'PUT /jobs/17?token=secret'
    exec sleep 10000"#;

/// Fails if a write arrives during a compaction, which takes 200 ms.
async fn store() -> std::io::Result<()> {
    let compaction = Duration::from_millis(20_300)..Duration::from_millis(20_500);
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        let mut method = [0];
        if stream.peek(&mut method).await.is_ok() && method == *b"P" {
            holdover::ensure!(
                "kept",
                !compaction.contains(&since_start().unwrap()),
                "the write was lost"
            );
        }
    }
}

/// The client exits at once, long before the worker writes.
fn compacting_store() -> Sweep {
    let system = holdover::system("store", |world| {
        let options = || HostOptions { plain_timers: false };
        world.host_with("store", options(), || async { store().await.unwrap() });
        world.host_with("compactor", options(), || async {
            for wait_ms in [20_300, 200] {
                sleep(Duration::from_millis(wait_ms)).await;
                holdover::emit("compaction starts or ends");
            }
        });
        world.program("worker", Program::new("bash").args(["-c", WORKER]).ready_on_line("ready"));
        world.program_client("submit", ["true"]);
    });
    system.sweep()
}

#[test]
fn the_first_cells_skip_the_startup() {
    let search = compacting_store().search();
    let faults: Vec<_> =
        (0..19).flat_map(|cell| search.matrix().plan(cell).unwrap().faults).collect();
    let is_setup =
        |trigger: &Trigger| matches!(trigger, Trigger::BeforePacket { nth: ..=SETUP_REQUESTS, .. });
    assert!(!faults.iter().any(|planned| is_setup(&planned.trigger)), "{faults:#?}");
    assert!(faults.iter().any(|planned| planned.fault.kind() == FaultKind::FreezeOne));
}

#[test]
fn core_faults_vary_the_latency_and_repeat_no_plan() {
    let search = compacting_store().search();
    let plans: Vec<_> = (0..200).map(|cell| search.matrix().plan(cell).unwrap()).collect();
    let latencies: BTreeSet<_> = plans.iter().map(|plan| plan.link.latency_us_max).collect();
    assert_eq!(latencies.len(), 3);
    let distinct: BTreeSet<_> =
        plans.iter().map(|plan| (plan.link.latency_us_max, &plan.faults)).collect();
    assert_eq!(distinct.len(), plans.len());
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_held_request_is_released_between_the_events_of_another_host() {
    let outcome = Sweep { ends_at: EndsAt::Failure, ..compacting_store().runs(72) }.run();
    let examples = outcome.examples(Some(Effort::runs(1_000)), &mut |_| ());
    let example = examples.first().expect("the bug is found");
    assert!(matches!(example.origin, Origin::Mutant { .. }));
    assert!(example.shrunk.as_ref().unwrap().runs <= 30);
    let report = terminal::example(example, &outcome, "", Page::default());
    assert!(report.contains("FAULT") && report.contains("ms before `PUT /jobs/{id}`"), "{report}");
    assert!(!report.contains("secret"), "{report}");
}

#[test]
fn output_appears_as_bounded_text() {
    let script = r#"seq 1500; printf '\033[2J<b>\n%0900d\n' 0 >&2; echo '{"event":"paid"}'"#;
    let sweep =
        holdover::system("shop", move |world| world.program_client("till", ["sh", "-c", script]))
            .sweep();
    let plan = quiet(().into());

    let report =
        terminal::replay(&sweep.system, &Shown::of_plan(&sweep, &plan), None, Page::default());
    assert!(report.contains(" 1500\n") && !report.contains(" 1400\n"), "{report}");
    assert!(
        report.contains(" <b>") && !report.contains("[2J") && !report.contains('\u{1b}'),
        "{report}"
    );
    assert_eq!(report.matches("paid").count(), 1, "an event is not repeated as output: {report}");

    let trace = Trace::of(&sweep.system, &plan).unwrap();
    assert_eq!([&*trace.logs[0].text, &trace.logs[1].text], ["(504 earlier lines omitted)", "505"]);
    let last = trace.logs.last().unwrap();
    assert_eq!((&*last.level, last.text.chars().count()), ("STDERR", 501));
    assert!(last.place < trace.events[0].place);
    assert_eq!(Trace::from_json("run.json", &trace.to_json()).unwrap(), trace);
}
