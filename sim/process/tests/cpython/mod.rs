//! Python's own test suite as an oracle: each test must end the same way on a host and natively.
//!
//! `HOLDOVER_LONG=1` adds the large modules. `docs/evidence/platforms.md` explains the known
//! differences.

use std::collections::BTreeMap;
use std::process::{Command, Stdio};

use holdover_process::Program;

use crate::support::{PYTHON, Scene, require};

const RUNNER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/cpython/run.py");
const QUICK: &[&str] = &["test_select", "test_epoll", "test_time"];
const LONG: &[&str] =
    &["test_poll", "test_selectors", "test_socket", "test_subprocess", "test_threading"];

/// Parts of the names of tests that may differ.
const DIFFERENCES: &[&str] = &["RFC3542Ancillary", "UDPLITE", "test_can_interrupt_tight_loops"];

fn outcomes(output: &str) -> BTreeMap<&str, &str> {
    let reports = output.lines().filter_map(|line| line.split_once("OUTCOME ")?.1.split_once(' '));
    reports.map(|(name, rest)| (name, rest.split(' ').next().unwrap())).collect()
}

fn compare(module: &str) {
    let directory = tempfile::tempdir().unwrap();
    // The same user and limits as on a host, and no network but loopback.
    let script =
        r#"ip link set lo up; ulimit -n 4096; unshare --map-user=1000 --map-group=1000 "$@""#;
    let mut native = Command::new("unshare");
    native.args(["-rnpf", "--mount-proc", "sh", "-ec", script, "sh", PYTHON, RUNNER, module]);
    let native = native.current_dir(directory.path()).stdin(Stdio::null()).output().unwrap();
    assert!(native.status.success(), "{native:?}");
    let native = String::from_utf8_lossy(&native.stdout);
    let simulated =
        Scene::of(Program::new(PYTHON).args([RUNNER, module]).current_dir(directory.path()))
            .lines()
            .join("\n");
    let (native, simulated) = (outcomes(&native), outcomes(&simulated));
    // Some tests measure real time, and fail natively on a busy machine.
    let differs = |name: &&&str| {
        simulated.get(*name).is_none_or(|outcome| *outcome != "passed" && *outcome != native[*name])
    };
    let (known, unknown): (Vec<&str>, Vec<_>) = native
        .keys()
        .filter(differs)
        .partition(|name| DIFFERENCES.iter().any(|part| name.contains(part)));
    let passed = |outcomes: &BTreeMap<_, _>| {
        outcomes.values().filter(|outcome| **outcome == "passed").count()
    };
    println!(
        "{module}: {} tests, {} pass natively, {} on a host; different: {known:?}",
        native.len(),
        passed(&native),
        passed(&simulated)
    );
    assert!(passed(&simulated) > 0 && unknown.is_empty(), "{unknown:#?}");
}

#[test]
fn outcomes_match_a_native_run() {
    require!(PYTHON, "unshare", "ip");
    let library = Command::new(PYTHON)
        .args(["-c", "import os; print(os.path.dirname(os.__file__))"])
        .output()
        .unwrap();
    require!(&format!("{}/test/test_select.py", String::from_utf8_lossy(&library.stdout).trim()));
    let long = if std::env::var_os("HOLDOVER_LONG").is_some() { LONG } else { &[] };
    std::thread::scope(|scope| {
        for module in QUICK.iter().chain(long) {
            scope.spawn(|| compare(module));
        }
    });
}
