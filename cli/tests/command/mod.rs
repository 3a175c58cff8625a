//! End-to-end tests of the command line: exit codes, one-line errors, JSON and replay.
//!
//! They are in this package because Cargo gives a binary's path only to its own package's tests.

#[macro_use]
mod tools;

mod ablation;
mod acceptance;
mod acknowledgements;
mod actions;
mod audits;
mod blind_spots;
mod cargo_projects;
mod cases;
mod change_logs;
mod checklists;
mod checkout;
mod compose;
mod container_images;
mod conversations;
mod core_faults;
mod cost;
mod crash_loops;
mod credentials;
mod deliveries;
mod depths;
mod designs;
mod divergences;
mod documented;
mod doubts;
mod dummy_secrets;
mod each;
mod endings;
mod exec;
mod first_run;
mod handwritten_plans;
mod horizon;
mod host_keys;
mod ids;
mod in_process;
mod interrupts;
mod known_failures;
mod launchers;
mod light_http;
mod lost_work;
mod mail;
mod may_fail;
mod mcp;
mod mcp_adapters;
mod mcp_jobs;
mod mcp_launch;
mod mcp_protocol;
mod mcp_state;
mod models;
mod observed_designs;
mod operations;
mod outcomes;
mod outputs;
mod patterns;
mod pictures;
mod plan_directories;
mod preconditions;
mod prepared_data;
mod private_values;
mod proxy_faults;
mod races;
mod readiness;
mod recording;
mod released;
mod released_manual;
mod released_programs;
mod repairs;
mod retries;
mod rollouts;
mod rows;
mod run_once;
mod runs;
mod same_defaults;
mod same_result;
mod script_lines;
mod secret_origins;
mod shards;
mod shutdowns;
mod sql_servers;
mod stand_in_rules;
mod stand_ins;
mod start_times;
mod state;
mod store_errors;
mod stripe;
mod summaries;
mod system_files;
mod takeover_rules;
mod takeovers;
mod timing;
mod tls;
mod unjudged;
mod unknown_names;
mod unpolled_takeovers;
mod usage;
mod verdicts;
mod webhooks;
mod wording;

use std::path::Path;
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use serde_json::Value;

const PROGRESS_AFTER: Duration = Duration::from_secs(2);

/// The smallest bound that a takeover needs.
const ONE_TAKEOVER: [&str; 4] = ["--operations", "1", "--takeovers", "1"];

/// Runs the command for a user who accepts every outcome, so that only a failure or a lack of evidence is an error.
fn holdover(folder: &Path, arguments: &[&str]) -> Output {
    holdover_with(folder, arguments, &[("HOLDOVER_ACCEPT", "1")])
}

fn holdover_with(folder: &Path, arguments: &[&str], variables: &[(&str, &str)]) -> Output {
    // A version manager's `python3` is a shell script, which slows down every boot.
    let path = format!("/usr/bin:{}", std::env::var("PATH").unwrap_or_default());
    let output = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .env("PATH", path)
        .env_remove("HOLDOVER_ACCEPT")
        .envs(variables.iter().copied())
        .args(arguments)
        .current_dir(folder)
        .output()
        .unwrap();
    // The progress of `holdover run` depends on the machine's load.
    let lines = output.stderr.split_inclusive(|byte| *byte == b'\n');
    let stderr = lines.filter(|line| !line.ends_with(b" s in all)\n")).flatten().copied().collect();
    Output { stderr, ..output }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

fn json(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).unwrap()
}

/// An empty temporary directory.
fn folder() -> tempfile::TempDir {
    tempfile::tempdir().unwrap()
}

/// Shows the command and all its output if it has exited with another code.
#[track_caller]
fn assert_exits(output: &Output, code: i32, command: &str) {
    let printed = || text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{command}: {}", printed());
}

#[track_caller]
fn is_refused(folder: &Path, arguments: &[&str], parts: &[&str]) {
    let began = Instant::now();
    let output = holdover(folder, arguments);
    let error = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{arguments:?}: {error}");
    // On a busy machine, lines of progress may come first.
    if began.elapsed() < PROGRESS_AFTER {
        assert_eq!(error.lines().count(), 1, "{arguments:?}: {error}");
    }
    assert!(output.stdout.is_empty(), "{arguments:?}");
    for part in parts {
        assert!(error.contains(part), "{arguments:?}: no {part:?} in {error}");
    }
}
