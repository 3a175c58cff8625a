//! A request twice at once, a quiet period and a lagging replica each break a program, and spare its twin.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover::process::Redis;

use super::tools::is_installed;
use super::{folder, holdover, text};

const SWEEP: &[&str] = &["sweep", "holdover.toml", "--depth", "workload", "-j1", "--fail-fast"];

#[track_caller]
fn report(system: &str, arguments: &[&str], code: i32) -> String {
    let folder = folder();
    fs::write(folder.path().join("seats.py"), include_str!("../stores/seats.py")).unwrap();
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    let output = holdover(folder.path(), arguments);
    let all = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{all}");
    all.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn seats(mode: &str, faults: &str) -> String {
    let command =
        |role| format!("command = ['/usr/bin/python3', '-S', 'seats.py', '{role}', '{mode}']");
    let [store, web, buyer] = ["store", "web", "buyer"].map(command);
    format!(
        "name = 'seats'
        hosts.store = {{ {store}, ready.port = 80 }}
        hosts.web = {{ {web}, ready.port = 80, replicas = 2 }}
        clients.buyer = {{ {buyer}, after = ['web', 'store'] }}
        rules = [{{ name = 'sold-once', unique = {{ event = 'sold', by = 'seat' }} }}]
        [faults]
        {faults}"
    )
}

#[test]
fn a_copy_goes_to_another_replica() {
    require_python!();
    let [one, other] =
        [1, 2].map(|n| format!("send a request buyer -> web-{n} twice at once at POST /buy"));
    let folder = folder();
    fs::write(folder.path().join("seats.py"), include_str!("../stores/seats.py")).unwrap();
    fs::write(folder.path().join("holdover.toml"), seats("careful", "")).unwrap();
    // The buyer may pick either replica.
    let outputs = [one, other].map(|fault| {
        text(&holdover(folder.path(), &["run", "holdover.toml", "--fault", &fault]).stdout)
    });
    let has_both = |output: &&String| {
        output.contains("selling on web-1") && output.contains("selling on web-2")
    };
    assert_eq!(outputs.iter().filter(has_both).count(), 1, "{outputs:?}");
}

#[test]
fn exclusions_cover_the_special_cases() {
    for (faults, fault, reason) in [
        (
            "without = ['duplicate-request']",
            "send a request buyer -> web-1 twice at once",
            "exclude",
        ),
        ("without = ['freeze']", "keep buyer -> web-1 quiet for 6 minutes", "exclude freeze"),
        ("", "keep buyer -> web-1 quiet for 0 minutes", "expected 1 to"),
        (
            "never-crash = ['store']",
            "refuse the writes of a connection web-1 -> store with READONLY",
            "never crashes",
        ),
    ] {
        let error = report(
            &seats("", faults),
            &["run", "holdover.toml", "--fault", &format!("{fault} at 1s")],
            2,
        );
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_second_request_overtakes_the_first_between_its_read_and_its_write() {
    let faults = "only = ['concurrent-request', 'late']\nlongest = '2s'\nnever.store = ['concurrent-request']";
    let failure = report(&seats("", faults), SWEEP, 1);
    assert!(failure.contains("sold-once") && failure.contains("twice at once"), "{failure}");
    report(&seats("careful", faults), SWEEP, 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_session_expires_in_a_quiet_period_which_shrinks() {
    let failure = report(&seats("", "only = ['quiet-period']"), SWEEP, 1);
    assert!(
        failure.contains("signed out") && failure.contains("quiet for 30 minutes"),
        "{failure}"
    );
    report(&seats("careful", "only = ['quiet-period']"), SWEEP, 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_replica_lags_behind_a_write_of_the_workload() {
    let system = |reader: &str| {
        format!(
            "name = 'cache'
            hosts.primary = {{ service = 'redis', settings.repl-diskless-sync-delay = '0' }}
            hosts.replica.service = 'redis'
            faults.only = ['replica-lag']
            [clients.app]
            after = ['primary', 'replica']
            command = ['sh', '-c', '''redis-cli -h replica replicaof primary 6379; sleep 4
              redis-cli -h primary set k new; sleep 1; redis-cli -h {reader} get k | grep new''']"
        )
    };
    if is_installed(Redis::new().locate()) {
        let failure = report(&system("replica"), SWEEP, 1);
        assert!(failure.contains("let replica lag behind primary"), "{failure}");
        report(&system("primary"), SWEEP, 0);
    }
}
