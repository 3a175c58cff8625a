//! `work-finishes`, and the references of a test that has failed.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::light_http::write_script;
use super::{folder, holdover, text};

/// The second order's charge is rejected.
const REJECTED: &str = "reject a request shop -> pay with HTTP 503 at POST /charges (occurrence 2)";

fn shop(mode: &str, workload: &str, tables: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'shop'
         [hosts.shop]
         command = ['python3', '-S', 'shop.py', 'serve']
         env = {{ MODE = '{mode}' }}
         ready = {{ port = 80 }}
         [clients.tests]
         command = ['python3', '-S', 'shop.py', '{workload}']
         after = 'shop'
         may-fail = true
         [hosts.pay]
         service = 'http'
         idempotency = {{ header = 'Key' }}
         {tables}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "shop.py", include_str!("lost_work/shop.py"));
    folder
}

/// Checks the exit code and the report of a run with one fault.
#[track_caller]
pub(super) fn assert_run(folder: &Path, fault: &str, code: i32, parts: &[&str]) {
    assert_output(folder, &["run", "--fault", fault], code, parts);
}

/// Checks the report of a run with one fault, for a user who has accepted no outcome.
#[track_caller]
pub(super) fn assert_undecided(folder: &Path, fault: &str, part: &str) {
    let output = super::holdover_with(folder, &["run", "--fault", fault], &[]);
    let report = text(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(report.contains("UNDECIDED") && report.contains(part), "no {part:?} in {report}");
}

/// Returns the output on one line.
#[track_caller]
pub(super) fn assert_output(
    folder: &Path,
    arguments: &[&str],
    code: i32,
    parts: &[&str],
) -> String {
    let output = holdover(folder, arguments);
    let report = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{report}");
    let joined = report.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(joined.contains(part), "no {part:?} in {report}");
    }
    joined
}

#[test]
fn a_swallowed_error_loses_work() {
    require_python!();
    let parts = [
        "FAILS shop: work-finishes",
        "1. tests sent `POST /orders` to shop, which acknowledged it with `200`",
        "3. the next step, shop's `POST /charges` to pay, never succeeded",
        "pay receives POST /charges order=bob. what happened",
        "how to fix it - Return the error",
        "from shop.py:16",
    ];
    assert_run(shop("swallows", "order", "").path(), REJECTED, 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_error_that_is_returned_or_recorded_loses_nothing() {
    require_python!();
    let holds = "rule work-finishes: holds";
    assert_run(shop("returns", "order", "").path(), REJECTED, 0, &[holds]);
    assert_undecided(shop("says-so", "order", "").path(), REJECTED, "POST /charges");
    assert_undecided(
        shop("alerts", "order", "").path(),
        REJECTED,
        "POST /alerts request that only faults cause",
    );
}

#[test]
fn a_host_or_a_known_failure_accepts_the_loss() {
    require_python!();
    let known = "[[known]]\nrule = 'work-finishes'\nsite = 'POST /charges'\nreason = 'It is rare.'";
    for tables in ["work-finishes = false", known] {
        assert_run(shop("swallows", "order", tables).path(), REJECTED, 0, &[]);
    }
}

#[test]
fn a_later_request_may_cancel_work_that_is_still_due() {
    require_python!();
    let rejected = "reject a request shop -> pay with HTTP 503 at POST /charges";
    assert_undecided(shop("later", "cancel", "").path(), rejected, "POST /charges request missing");
    let killed = "kill shop, restart after 1s before POST /charges";
    assert_run(shop("later", "cancel", "").path(), killed, 1, &["its job must be stored"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn same_result_judges_the_requests_that_a_failed_test_has_sent() {
    require_python!();
    // Bash starts faster than Python.
    let rule = r#"[[rules]]
        name = 'orders'
        same-result = ['bash', '-c', '''exec 3<>/dev/tcp/shop/80
            printf 'GET / HTTP/1.0\r\n\r\n' >&3
            read -r -N 999 -u 3 response
            echo "${response##*$'\r\n'}"''']"#;
    assert_run(shop("returns", "order", rule).path(), REJECTED, 0, &["rule orders: holds"]);
    // A failing command is repeated until this timeout.
    let forgetful = shop("forgets", "order", rule);
    let file = forgetful.path().join("holdover.toml");
    fs::write(&file, format!("settle-timeout = '20s'\n{}", fs::read_to_string(&file).unwrap()))
        .unwrap();
    assert_run(forgetful.path(), REJECTED, 1, &["- ann placed"]);
}
