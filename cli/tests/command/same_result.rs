//! The `same-result` rule, in system files and in Rust.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use holdover::fault::{Fault, PlannedFault, Trigger};
use holdover::net::UdpSocket;
use holdover::plan::Plan;
use holdover::rule::Rule;
use holdover::search::quiet;
use holdover::system::AnySystem;
use holdover_harness::run::{run, watchdog};

use super::system_files::{output, rule, system};
use super::{folder, holdover, is_refused};

const SWEEP: &str = "sweep holdover.toml --seeds 12";

fn books(is_fixed: bool) -> tempfile::TempDir {
    let (folder, file) = (folder(), include_str!("../books/holdover.toml"));
    let file = if is_fixed { file.replace("FIXED = \"\"", "FIXED = \"1\"") } else { file.into() };
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("books.py"), include_str!("../books/books.py")).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_duplicate_among_generated_values_is_found_and_replayed() {
    let folder = books(false);
    let report = output(folder.path(), SWEEP, 1);
    let row = r#"+ {at: <time>, charge: <uuid>, key: "<env:API_KEY>", order: "#;
    assert!(report.contains("FAILED same-books") && report.contains(row), "{report}");
    assert!(!report.contains("not-a-real-key"), "{report}");
    output(folder.path(), "replay --all", 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_correct_twin_passes_in_shards_and_says_what_was_ignored() {
    let folder = books(true);
    for shard in [1, 2] {
        let command = format!("{SWEEP} --shard {shard}/2 --json");
        let result = holdover(folder.path(), &command.split(' ').collect::<Vec<_>>());
        fs::write(folder.path().join(format!("{shard}.json")), result.stdout).unwrap();
    }
    let report = output(folder.path(), "merge 1.json 2.json", 0);
    assert!(report.contains("same-books ignores what varies without faults"), "{report}");
    assert!(report.contains("rules checked without a failure: same-books"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_output_that_cannot_be_compared_does_not_pass() {
    for (script, reason) in [
        ("echo noise >&2", "prints nothing without faults"),
        ("date +%s.%N", "every value that its command prints varies"),
        ("yes | head -n $(od -An -N1 -tu1 /dev/urandom)", "print different rows"),
    ] {
        let folder = system(&rule(&format!("same-result = ['sh', '-c', '{script}']")), "paid");
        let report = output(folder.path(), SWEEP, 1);
        assert!(report.contains(reason), "{report}");
        assert!(report.contains("the rule mine was not checked, because its command"), "{report}");
    }
    let folder = system(&rule("same-result = ['true']"), "paid");
    let report = output(folder.path(), "accept holdover.toml --seeds 1", 1);
    assert!(report.contains("mine is not checked"), "{report}");
}

#[test]
fn a_failing_command_breaks_the_rule() {
    let folder = system(&rule("same-result = ['sh', '-c', 'echo a; exit 3']"), "paid");
    let report = output(folder.path(), SWEEP, 1);
    assert!(report.contains("The fault-free run fails (mine)"), "{report}");
}

#[test]
fn a_rule_has_only_one_command() {
    let folder = system(&rule("same-result = ['true']\ncommand = ['true']"), "paid");
    is_refused(folder.path(), &["sweep", "holdover.toml"], &["exactly one of", "`same-result`"]);
}

/// A job that takes `job_s` seconds after each start of its worker, and a count of the runs.
fn slow_job(job_s: u64, real_ms: u64) -> (AnySystem, Arc<AtomicUsize>) {
    let runs = Arc::new(AtomicUsize::new(0));
    let counter = Arc::clone(&runs);
    let shop = holdover::system("shop", move |world| {
        counter.fetch_add(1, Ordering::Relaxed);
        let options = holdover::world::HostOptions { plain_timers: false };
        world.host_with("worker", options, move || async move {
            std::thread::sleep(Duration::from_millis(real_ms));
            let (socket, start) =
                (UdpSocket::bind("0.0.0.0:80").await.unwrap(), tokio::time::Instant::now());
            while let Ok((_, peer)) = socket.recv_from(&mut [0; 9]).await {
                let status = if start.elapsed().as_secs() < job_s { "busy\n" } else { "done\n" };
                socket.send_to(status.as_bytes(), peer).await.unwrap();
            }
        });
        world.program_client("buyer", ["sleep", "2"]);
    });
    let shop = shop.settles_within(Duration::from_secs(300));
    let ask = ["bash", "-c", "exec 3<>/dev/udp/worker/80; echo >&3; head -n 1 <&3"];
    (shop.rule(move || Rule::new("same", "The job ends alike.", ()).same_result(ask)).into(), runs)
}

fn with_restart() -> Plan {
    let fault = Fault::Kill { host: "worker".into(), restart_after_us: 1_000 };
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 1_000_000 }, fault }];
    Plan { faults, ..quiet(().into()) }
}

#[test]
fn work_that_outlasts_its_client_is_awaited_and_compared() {
    for job_s in [40, 150] {
        let (system, _) = slow_job(job_s, 0);
        let run = run(&system, &with_restart()).unwrap();
        assert_eq!(run.finding, None);
        assert!(run.simulated.as_secs() >= job_s && run.heard[0].1);
        assert_eq!(system.comparison_notes(), [""; 0]);
    }
}

#[test]
fn a_time_that_only_a_delay_moves_is_ignored() {
    let shop = holdover::system("shop", |world| {
        world.host_with("till", holdover::world::HostOptions { plain_timers: false }, || async {
            let (socket, mut paid_at) = (UdpSocket::bind("0.0.0.0:80").await.unwrap(), None);
            while let Ok((_, peer)) = socket.recv_from(&mut [0; 9]).await {
                let second =
                    paid_at.get_or_insert(holdover::world::since_start().unwrap().as_secs());
                socket.send_to(format!("paid {second}\n").as_bytes(), peer).await.unwrap();
            }
        });
        world.program_client("buyer", ["bash", "-c", "sleep 0.2; echo >/dev/udp/till/80"]);
    });
    let ask = ["bash", "-c", "exec 3<>/dev/udp/till/80; echo >&3; head -n 1 <&3"];
    let system = shop.rule(move || Rule::new("same", "It is paid.", ()).same_result(ask)).into();
    let fault = Fault::Freeze { host: "buyer".into(), for_us: 2_000_000 };
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 1_000 }, fault }];
    assert_eq!(run(&system, &Plan { faults, ..quiet(().into()) }).unwrap().finding, None);
    assert!(system.comparison_notes()[0].contains("`paid <number>`"));
}

#[test]
fn a_clock_fault_may_move_an_expiry_but_a_second_renewal_may_not() {
    let shop = holdover::system("shop", |world| {
        world.host_with("till", holdover::world::HostOptions { plain_timers: false }, || async {
            let (socket, mut until) = (UdpSocket::bind("0.0.0.0:80").await.unwrap(), None);
            while let Ok((length, peer)) = socket.recv_from(&mut [0; 9]).await {
                let until = until.get_or_insert(holdover::time::unix_now().unix_ms() / 1_000);
                *until += if length > 1 { 30 * 86_400 } else { 0 };
                socket.send_to(format!("ann {until}\n").as_bytes(), peer).await.unwrap();
            }
        });
        let renew = "sleep 1; exec 3<>/dev/udp/till/80; until echo renew >&3; read -t 5 -n 1 <&3; do :; done";
        world.program_client("buyer", ["bash", "-c", renew]);
    });
    let ask = ["bash", "-c", "exec 3<>/dev/udp/till/80; echo >&3; head -n 1 <&3"];
    let system = shop.rule(move || Rule::new("same", "It is renewed.", ()).same_result(ask)).into();
    let finding = |fault| {
        let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 1_000 }, fault }];
        run(&system, &Plan { faults, heal_at_us: 8_000_000, ..quiet(().into()) }).unwrap().finding
    };
    for days in [-30, 30] {
        assert_eq!(
            finding(Fault::ClockStep { host: "till".into(), by_us: days * 86_400_000_000 }),
            None
        );
    }
    let retried =
        format!("{:?}", finding(Fault::Freeze { host: "till".into(), for_us: 7_000_000 }));
    assert!(retried.contains("further than this run's delays"), "{retried}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_workload_is_calibrated_once_without_tripping_the_watchdog() {
    // Each run is well within the limit, but ten in a row are not.
    let (system, runs) = slow_job(0, 400);
    let watched =
        || watchdog::run(&system, &with_restart(), Duration::from_secs(3), |_| ()).unwrap();
    let [one, other] = std::thread::scope(|scope| {
        [scope.spawn(watched), scope.spawn(watched)].map(|run| run.join().unwrap())
    });
    assert_eq!((one.finding, other.finding, one.digest), (None, None, other.digest));
    // One more world is built to list its presets, and never runs.
    assert_eq!(runs.load(Ordering::Relaxed), 2 + 10 + 1);
}
