//! Each injected error of a store is compared with the real event, as is the state that it leaves.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::process::Command;
use std::{env, fs};

use holdover::process::{Postgres, Redis};

use super::tools::is_installed;
use super::{folder, holdover, text};

const POSTGRES: &str = "service = 'postgres'";
const REDIS: &str = "service = 'redis'\nsettings = { enable-debug-command = 'yes' }";
const MARIADB: &str = concat!(
    "volumes = ['/var/lib/mysql']
    setup = ['mariadb-install-db', '--skip-test-db', '--skip-name-resolve']
    command = ['mariadbd', '--skip-grant-tables']
    ready = { line = 'ready for connections' }
    mounts = { '/etc/mysql' = '",
    env!("CARGO_MANIFEST_DIR"),
    "/../examples/servers/mariadb/config' }"
);

const DEADLOCK: &str = "abort a transaction app -> db with a deadlock";
const CONFLICT: &str = "abort a transaction app -> db with a serialization failure";
const TIMEOUT: &str = "refuse a statement app -> db with a lock timeout";

/// Runs `refusals.py` with the real events, and with the faults. Each case has a scenario, a fault and an error.
#[track_caller]
fn compare(server: &str, store: &str, cases: &[[&str; 3]]) {
    let scenarios: Vec<_> = cases.iter().map(|[scenario, ..]| *scenario).collect();
    let arguments = format!("{store} {}", scenarios.join(","));
    let folder = folder();
    fs::write(folder.path().join("app.py"), include_str!("../stores/refusals.py")).unwrap();
    let observe = |mode: &str, options: &[&str]| {
        let system = format!(
            "name = 'store'\n[hosts.db]\n{server}\n[clients.app]\nafter = ['db']
            command = ['sh', '-c', 'exec /usr/bin/python3 -S app.py {arguments} {mode}']"
        );
        fs::write(folder.path().join("holdover.toml"), system).unwrap();
        let output = holdover(folder.path(), &[&["run", "holdover.toml"], options].concat());
        let all = text(&output.stdout) + &text(&output.stderr);
        // The client reports its errors instead of retrying, so no reference need match its requests.
        let is_unjudged = all.contains("\nUNDECIDED store") && !all.contains("NOT INJECTED");
        assert!(output.status.success() || is_unjudged, "{arguments} {mode}: {all}");
        all.lines()
            .filter_map(|line| Some(line.split_once(" saw ")?.1.to_owned()))
            .collect::<Vec<_>>()
    };
    let real = observe("real", &[]);
    for [scenario, _, error] in cases {
        let is_error = |line: &String| line.starts_with(scenario) && line.contains(error);
        assert!(real.iter().any(is_error), "{scenario}: {real:?}");
    }
    let faults: Vec<_> = cases.iter().flat_map(|[_, fault, _]| ["--fault", fault]).collect();
    assert_eq!(observe("", &faults), real, "{arguments}");
}

/// Each scenario has one such statement, and a prepared one has the same label.
fn at_update(fault: &str, occurrence: usize) -> String {
    format!("{fault} at UPDATE b (occurrence {occurrence})")
}

/// Just before the statement of a scenario of MariaDB, counting from 1. Unlike a site, a time takes no run to find.
fn in_turn(fault: &str, turn: usize) -> String {
    format!("{fault} at {}ms", turn * 5_000 - 500)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn redis_refuses_like_a_replica_and_a_loading_server() {
    if is_installed(Redis::new().locate()) {
        let failover = "refuse the writes of a connection app -> db with READONLY after MSET";
        compare(REDIS, "redis", &[["readonly", failover, "-READONLY"]]);
        let loading = "refuse a command app -> db with LOADING after MSET";
        compare(REDIS, "redis", &[["loading", loading, "-LOADING"]]);
    }
}

#[test]
fn postgres_aborts_a_first_statement_and_a_prepared_commit() {
    if is_installed(Postgres::new().locate()) {
        let cases = [
            ["prepared-commit", &*format!("{CONFLICT} after UPDATE a (occurrence 1)"), "40001"],
            ["autocommit", &at_update(DEADLOCK, 1), "40P01"],
        ];
        compare(POSTGRES, "postgres", &cases);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn postgres_aborts_as_in_the_real_events() {
    if is_installed(Postgres::new().locate()) {
        let cases = [
            ["commit", &*format!("{CONFLICT} after UPDATE a (occurrence 1)"), "40001"],
            ["deadlock", &at_update(DEADLOCK, 1), "40P01"],
            ["prepared-deadlock", &at_update(DEADLOCK, 2), "40P01"],
            ["repeatable", &at_update(CONFLICT, 3), "40001"],
            ["shutdown", &at_update("end a session app -> db with a shutdown", 4), "57P01"],
        ];
        compare(POSTGRES, "postgres", &cases);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn mariadb_undoes_as_much_as_in_the_real_conflicts() {
    if is_installed(Command::new("mariadbd").arg("--version").output()) {
        let cases = [
            ["prepared-deadlock", &*at_update(DEADLOCK, 1), "Deadlock found"],
            ["deadlock", &in_turn(DEADLOCK, 2), "Deadlock found"],
            ["autocommit", &in_turn(DEADLOCK, 3), "Deadlock found"],
            ["prepared-autocommit", &in_turn(DEADLOCK, 4), "Deadlock found"],
            ["snapshot", &in_turn(CONFLICT, 5), "Record has changed"],
            ["timeout", &in_turn(TIMEOUT, 6), "Lock wait timeout"],
            ["prepared-timeout", &in_turn(TIMEOUT, 7), "Lock wait timeout"],
        ];
        compare(MARIADB, "mysql", &cases);
    }
}
