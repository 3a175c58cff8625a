//! Each injected error of a store is compared with the real event, as is the state that it leaves.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::io::Write as _;
use std::process::Command;
use std::{env, fs};

use holdover::process::{Postgres, Redis};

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

const DEADLOCK: &str = "abort a transaction app -> db with a deadlock at UPDATE b";

pub(super) fn is_installed<T>(server: Result<T, impl std::fmt::Display>) -> bool {
    let Err(reason) = server else { return true };
    assert!(env::var_os("CI").is_none(), "{reason}");
    // `eprintln!` would be captured.
    let _ = writeln!(std::io::stderr(), "SKIPPED errors of a store: {reason}");
    false
}

/// Runs `refusals.py` with the real event, and with the fault.
#[track_caller]
fn compare(server: &str, arguments: &str, fault: &str, error: &str) {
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
        assert!(output.status.success(), "{arguments} {mode}: {all}");
        all.lines()
            .filter_map(|line| Some(line.split_once(" saw ")?.1.to_owned()))
            .collect::<Vec<_>>()
    };
    let real = observe("real", &[]);
    assert!(real[0].contains(error), "{arguments}: {real:?}");
    assert_eq!(observe("", &["--fault", fault]), real, "{arguments}");
}

#[test]
fn redis_refuses_like_a_replica_and_a_loading_server() {
    if is_installed(Redis::new().locate()) {
        let failover = "refuse the writes of a connection app -> db with READONLY after MSET";
        compare(REDIS, "redis readonly", failover, "-READONLY");
        compare(
            REDIS,
            "redis loading",
            "refuse a command app -> db with LOADING after MSET",
            "-LOADING",
        );
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn postgres_aborts_as_in_the_real_events() {
    let conflict =
        |at| format!("abort a transaction app -> db with a serialization failure at {at}");
    if is_installed(Postgres::new().locate()) {
        compare(POSTGRES, "postgres deadlock", DEADLOCK, "40P01");
        compare(POSTGRES, "postgres prepared-deadlock", DEADLOCK, "40P01");
        compare(POSTGRES, "postgres repeatable", &conflict("UPDATE b"), "40001");
        compare(POSTGRES, "postgres commit", &conflict("COMMIT"), "40001");
        let shutdown = "end a session app -> db with a shutdown at UPDATE b";
        compare(POSTGRES, "postgres shutdown", shutdown, "57P01");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn mariadb_rolls_back_as_in_a_real_deadlock() {
    if is_installed(Command::new("mariadbd").arg("--version").output()) {
        compare(MARIADB, "mysql deadlock", DEADLOCK, "Deadlock found");
        compare(MARIADB, "mysql prepared-deadlock", DEADLOCK, "Deadlock found");
    }
}
