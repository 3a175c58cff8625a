//! System files and plans of programs and MCP trials from release 81bfbd7 keep their verdicts.
//!
//! Digests are not compared, because they depend on the installed programs.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use std::io::Write;
use std::process::Command;

use holdover::plan::SavedPlan;
use holdover::process::{Postgres, Redis};
use serde_json::{Value, json};

use super::released::{assert_keeps, assert_prints_keys, read, sample};
use super::{folder, holdover, json as json_of, text};

/// Copies directories of samples into one, because commands write beside them.
fn copy_of(directories: &[&str]) -> tempfile::TempDir {
    let folder = folder();
    let sources = directories.iter().map(|name| sample(&format!("81bfbd7/{name}/.")));
    let copy = Command::new("cp").arg("-R").args(sources).arg(folder.path()).status();
    assert!(copy.unwrap().success());
    folder
}

/// Asserts that a plan is read whole, and that it ends with `finding` or else passes.
#[track_caller]
fn assert_replays(directory: &str, plan: &str, finding: Option<&str>) {
    let (folder, file) = (copy_of(&[directory]), format!("seeds/{plan}.toml"));
    let path = folder.path().join(&file);
    let old: Value = toml::from_str(&read(&path)).unwrap();
    assert_keeps(&json!(SavedPlan::load(&path).unwrap()), &old, &file);

    let output = holdover(folder.path(), &["replay", &file, "--json"]);
    let all = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(finding.is_some().into()), "{file}: {all}");
    let report = json_of(&output);
    assert_eq!(report["same_verdict"], true, "{file}: {all}");
    assert!(finding.is_none_or(|finding| report["invariant"] == finding), "{file}: {all}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn plans_with_each_trigger_still_fail() {
    for plan in ["time", "packet", "point", "event", "swarm"] {
        assert_replays("programs", plan, Some("one-charge-per-order"));
    }
}

#[test]
fn a_harmless_plan_still_passes() {
    assert_replays("programs", "short-pause", None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn plans_of_mcp_trials_still_fail() {
    // The server of `env` exits unless it receives the value that the plan contains.
    for plan in ["stdio", "http", "env"] {
        assert_replays("mcp", plan, Some("done-once"));
    }
}

#[test]
fn system_files_keep_their_keys() {
    assert_replays("every-key", "holds", None);
    assert_replays("every-key", "stale-write", Some("no-stale-effect"));
}

#[test]
fn system_files_keep_their_services() {
    if let Err(reason) = Postgres::new().locate().and(Redis::new().locate()) {
        assert!(std::env::var_os("CI").is_none(), "{reason}");
        // `eprintln!` would be captured.
        return writeln!(std::io::stderr(), "SKIPPED released services: {reason}").unwrap();
    }
    assert_replays("every-key", "reads", None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn json_keys_of_programs_shards_and_analyses_are_printed() {
    assert_prints_keys(copy_of(&["mcp", "mapping"]).path(), "81bfbd7/json-keys.txt");
}
