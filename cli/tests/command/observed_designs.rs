//! `design --from` on a job table, and the verdict of `check` on the design that it prints.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::light_http::write_script;
use super::lost_work::assert_output;
use super::{assert_exits, folder, holdover, is_refused, text};

/// Returns a directory with the observed design of a variant, which must have these `settings`.
#[track_caller]
fn observe(mode: &str, settings: &[&str]) -> TempDir {
    let program = |role: &str| {
        format!("command = ['python3', '-S', 'jobs.py', '{role}']\nenv = {{ MODE = '{mode}' }}")
    };
    let [queue, bank, work, test] = ["queue", "bank", "work", "test"].map(program);
    let file = format!(
        "name = 'payouts'
         [clients.user]\n{test}\nafter = 'web'\nmay-fail = true
         [hosts.web]\n{queue}\nready = {{ port = 80 }}
         [hosts.worker]\n{work}\nreplicas = 2\nafter = 'web'
         [hosts.bank]\n{bank}\nready = {{ port = 80 }}\ndestination = true\nsame-data = true\n"
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "jobs.py", include_str!("observed_designs/jobs.py"));
    let output = holdover(folder.path(), &["design", "--from", "holdover.toml"]);
    assert_exits(&output, 0, "design --from");
    let design = text(&output.stdout);
    for setting in settings {
        // An assumed setting has a comment on its line.
        assert!(design.lines().any(|line| line == *setting), "no {setting} in {design}");
    }
    fs::write(folder.path().join("design.toml"), design).unwrap();
    folder
}

fn assert_check(folder: &TempDir, code: i32, parts: &[&str]) {
    assert_output(folder.path(), &["check", "design.toml"], code, parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_fence_that_waits_for_the_first_write_breaks_the_model_too() {
    require_python!();
    let folder = observe("highest-seen", &[r#"advance = "on-first-write""#]);
    assert_check(&folder, 1, &["payouts: no-stale-effect is broken"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_key_for_each_attempt_breaks_the_model_too() {
    require_python!();
    let folder = observe("key-per-attempt", &[r#"allocated-by = "per-attempt""#]);
    assert_check(&folder, 1, &["=> one-operation-per-intent"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_wrong_amount_is_a_failure_of_the_code() {
    require_python!();
    assert_check(&observe("fee-per-attempt", &[]), 1, &["the code has failed", "same-data"]);
}

/// The bank waits forever for the request of a crashed worker, while the other worker keeps trying.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_blocked_server_is_a_failure_of_the_code() {
    require_python!();
    let folder = observe("single-threaded", &[r#"orphans = "asked-again""#]);
    assert_check(&folder, 1, &["the code has failed", "work-finishes"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_correct_job_table_is_safe() {
    require_python!();
    let settings = [
        r#"epoch = "per-acquisition""#,
        r#"enforced-at = "destination""#,
        r#"advance = "before-ready""#,
        r#"allocated-by = "ledger""#,
        r#"on-mismatch = "block""#,
        r#"on-timeout = "retry-blindly""#,
        r#"orphans = "asked-again""#,
        r#"dedupe = "operation-id""#,
    ];
    assert_check(&observe("", &settings), 0, &["payouts: safe within these bounds"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_that_stores_only_its_epoch_is_no_second_effect() {
    require_python!();
    let folder = observe("rewrites-fence", &[r#"# dedupe = "operation-id"  # assumed"#]);
    assert_check(&folder, 0, &["payouts: safe within these bounds"]);
}

#[test]
fn only_a_system_file_with_jobs_has_a_design() {
    let folder = folder();
    let path = folder.path();
    fs::write(path.join("design.toml"), "name = 'ours'\nfence.advance = 'with-grant'").unwrap();
    fs::write(path.join("idle.toml"), "name = 'idle'\nclients.user.command = ['true']").unwrap();
    for (file, reason) in [
        ("missing.toml", "No such file"),
        ("design.toml", "`fence`"),
        ("idle.toml", "No experiment showed any setting"),
    ] {
        is_refused(path, &["design", "--from", file], &[file, reason]);
        is_refused(path, &["design", "--from", file, "--json"], &[file, reason]);
    }
    is_refused(path, &["design", "--from", "idle.toml", "--template"], &["cannot be used with"]);
}
