//! An interrupted command prints partial results and marks them as incomplete.

#![cfg(unix)]

use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;

use serde_json::Value;

/// Interrupts a command once a line of its stderr starts with `after`. Returns its exit code, its
/// stderr, and its stdout parsed as JSON.
#[track_caller]
fn interrupted(arguments: &[&str], after: &str) -> (Option<i32>, String, Value) {
    interrupted_in(Path::new("."), arguments, after)
}

#[track_caller]
pub(super) fn interrupted_in(
    folder: &Path,
    arguments: &[&str],
    after: &str,
) -> (Option<i32>, String, Value) {
    let mut child = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(arguments)
        .current_dir(folder)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    // Read concurrently, because the report can exceed the pipe's capacity.
    let mut stdout = child.stdout.take().unwrap();
    let report = thread::spawn(move || {
        let mut report = Vec::new();
        stdout.read_to_end(&mut report).map(|_| report)
    });
    let mut printed = String::new();
    loop {
        let mut line = String::new();
        assert_ne!(stderr.read_line(&mut line).unwrap(), 0, "it ended before it said {after:?}");
        printed.push_str(&line);
        if line.starts_with(after) {
            break;
        }
    }
    let kill = Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
    assert!(kill.success());
    stderr.read_to_string(&mut printed).unwrap();
    let report = report.join().unwrap().unwrap();
    (child.wait().unwrap().code(), printed, serde_json::from_slice(&report).unwrap())
}

#[test]
fn an_interrupted_ablation_prints_partial_results() {
    // Progress appears after two seconds, and the whole portfolio takes minutes.
    let arguments = ["ablate", "push-before-ready", "--threads", "1", "--json"];
    let (code, printed, report) = interrupted(&arguments, "one at a time: ");
    assert_eq!(code, Some(1), "{printed}");
    let progress = printed.lines().find(|line| line.starts_with("one at a time: ")).unwrap();
    assert!(progress.contains(" of ") && progress.contains(" s, "), "{progress}");
    assert!(progress.contains(" to go") || progress.contains("no estimate yet"), "{progress}");
    assert!(printed.contains("interrupted: printing partial results"), "{printed}");
    assert_eq!(report["is_complete"], false);
    assert_ne!(report["verdict"], "safe");
}

#[test]
fn an_interrupted_repair_prints_partial_results() {
    let arguments = ["repair", "push-before-ready", "--json"];
    let (code, printed, report) = interrupted(&arguments, "holdover ");
    assert_eq!(code, Some(1), "{printed}");
    assert_eq!(report["is_complete"], false);
    assert_ne!(report["verdict"], "safe");
    assert_eq!(report["impossible"], Value::Null);
}

#[test]
fn an_interrupted_sweep_prints_partial_results() {
    let folder = super::folder();
    let save = folder.path().display().to_string();
    let sweep =
        ["sweep", "--seeds", "1000000", "--design", "highest-seen", "--json", "--save", &save];
    // Progress appears after two seconds.
    let (code, printed, report) = interrupted(&sweep, "runs: ");
    assert_eq!(code, Some(1), "{printed}");
    let progress = printed.lines().find(|line| line.starts_with("runs: ")).unwrap();
    assert!(progress.contains(" per second, ") && progress.contains(" so far"), "{progress}");
    let runs = report["runs"].as_u64().unwrap();
    assert!((1..1_000_000).contains(&runs), "{runs}");
    let saved = report["failures"].as_array().unwrap().iter().any(|one| one["saved"].is_string());
    assert!(saved, "the failure is saved");
}
