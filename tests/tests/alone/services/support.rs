//! A server with a shell script as its client.

use std::io::Write as _;
use std::process::Command;

use holdover::fault::PlannedFault;
use holdover::plan::Plan;
use holdover::prelude::*;
use holdover::run::Run;
use holdover::system::{AnySystem, Closure};
use holdover_process::{Postgres, Program, Redis, check_machine};

/// Whether the test must be skipped, in which case a notice is printed. CI fails instead.
pub(crate) fn is_skipped() -> bool {
    let servers =
        || Postgres::new().locate().and(Redis::new().locate()).map_err(|error| error.to_string());
    let Err(reason) = check_machine().map_err(|found| found.problem).and_then(|()| servers())
    else {
        return false;
    };
    assert!(std::env::var_os("CI").is_none(), "{reason}");
    // `eprintln!` would be captured.
    let notice = format!("SKIPPED {}: {reason}\n", std::thread::current().name().unwrap());
    std::io::stderr().write_all(notice.as_bytes()).unwrap();
    true
}

pub(crate) fn runs(short: u64) -> u64 {
    if std::env::var_os("HOLDOVER_LONG").is_some() { 10 * short } else { short }
}

const FUNCTIONS: &str = r#"
sql() { psql -XAtqc "$1"; }
redis() { redis-cli -e -h db "$@"; }
retry() { until "$@"; do sleep 1; done; }
expect() { [ "$1" = "$2" ] || { echo "expected $1, found $2"; exit 1; }; }
"#;

/// The host `db`, and a client that runs `script` once it is ready.
pub(crate) fn with_client(server: Program, script: &str) -> Closure {
    let postgres = Postgres::new().locate().unwrap().canonicalize().unwrap();
    let redis = Redis::new().locate().unwrap();
    let path = [postgres.parent().unwrap(), redis.parent().unwrap(), "/usr/bin".as_ref()];
    let client = Program::new("/bin/sh")
        .args(["-ec", &format!("{FUNCTIONS}{script}")])
        .current_dir("/")
        .env("HOME", "/")
        .env("PATH", std::env::join_paths(path).unwrap())
        .env("PGHOST", "db")
        .env("PGUSER", "postgres")
        .env("PGCONNECT_TIMEOUT", "2")
        .after("db");
    system("service", move |world| {
        world.program("db", server.clone());
        world.program_client("client", client.clone());
    })
}

/// A fault in the syntax of saved plans.
pub(crate) fn fault(trigger: &str, fault: &str) -> PlannedFault {
    toml::from_str(&format!("trigger.{trigger}\nfault.{fault}")).unwrap()
}

pub(crate) fn power_loss_at_sync(nth: u64, survivors: u64) -> PlannedFault {
    fault(
        &format!("point = {{ host = 'db', name = 'sync', nth = {nth} }}"),
        &format!(
            "disk.power-loss = {{ host = 'db', survivors = {survivors}, restart_after_us = 1000 }}"
        ),
    )
}

/// Runs a system, and checks that a passing run has injected all `faults`.
pub(crate) fn run(system: &Closure, faults: &[PlannedFault]) -> Run {
    let system = AnySystem::from(system.clone());
    let plan = Plan {
        faults: faults.to_vec(),
        heal_at_us: 10_000_000,
        ..holdover::search::quiet(system.simplest())
    };
    let run = holdover::run::run(&system, &plan).unwrap();
    assert!(run.finding.is_some() || run.faults_fired.len() == faults.len(), "{faults:?}");
    run
}

/// The calling test, in a process of its own with `CHILD` set.
pub(crate) fn this_test() -> Command {
    // Unlike the real path, this one is accessible to any user.
    let mut command = Command::new("/proc/self/exe");
    command
        .args([
            "--exact",
            std::thread::current().name().unwrap(),
            "--include-ignored",
            "--nocapture",
        ])
        .env("CHILD", "1");
    command
}

pub(crate) fn is_child() -> bool {
    std::env::var_os("CHILD").is_some()
}

#[track_caller]
pub(crate) fn assert_prints(command: &mut Command, parts: &[&str]) -> String {
    let output = command.output().unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(parts.iter().all(|part| text.contains(part)), "expected {parts:?} in:\n{text}");
    text
}
