//! The experiments that settle an ending: a late retry, a late look at a row, a restart and a changed payload.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::host_keys::assert_has;
use super::light_http::write_script;
use super::{folder, holdover_with, text};

const NO_LIMITS: &str = "reject a request bank -> outside with HTTP 503 at GET /limits";

/// The report of a command, on one line. No outcome has been accepted.
fn report(workload: &str, is_fixed: bool, arguments: &[&str]) -> String {
    let folder = folder();
    let fix = if is_fixed { "fixed" } else { "buggy" };
    let file = format!(
        "name = 'bank'
         [hosts.outside]
         service = 'http'
         idempotency = {{ header = 'Idempotency-Key' }}
         routes = [{{ request = 'GET /limits', response = {{ cents = 500 }} }}]
         [hosts.bank]
         command = ['python3', '-S', 'bank.py', 'serve', '{workload}', '{fix}']
         volumes = ['/data']
         ready = {{ port = 80 }}
         needs-operator = {{ 'refunds.state' = ['pending', 'review'] }}
         [clients.tests]
         command = ['python3', '-S', 'bank.py', 'test', '{workload}']
         after = 'bank'
         may-fail = true"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "bank.py", include_str!("outcomes/bank.py"));
    let output = holdover_with(folder.path(), arguments, &[]);
    let report = text(&output.stderr) + &text(&output.stdout);
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The reports of the bug and of its fix.
fn runs(workload: &str, fault: &str) -> [String; 2] {
    [false, true].map(|is_fixed| report(workload, is_fixed, &["run", "--fault", fault]))
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_that_is_still_in_progress_after_a_day_never_finishes() {
    require_python!();
    let [bug, fix] = runs("checkout", NO_LIMITS);
    assert_has(&bug, "FAILS bank: work-finishes");
    assert_has(&fix, "HOLDS bank");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_work_of_a_retry_that_is_accepted_after_a_day_is_compared() {
    require_python!();
    let [bug, fix] = runs("transfer", NO_LIMITS);
    assert_has(&bug, "bank accounts.cents higher");
    assert_has(&fix, "HOLDS bank");
}

#[test]
fn a_lasting_conflict_after_a_recorded_failure_is_an_outcome() {
    require_python!();
    let report = report("abort", false, &["run", "--fault", NO_LIMITS]);
    assert_has(&report, "bank POST /abort its retry still gets a conflict after a day");
    assert_has(&report, "UNDECIDED bank");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_that_buys_again_does_not_settle_the_first_charge() {
    require_python!();
    let [bug, fix] = runs("purchase", "kill bank after POST /charges");
    assert_has(&bug, "FAILS bank: effect-recorded");
    // Nothing tells the server that the second purchase is a retry.
    assert_has(&fix, "UNDECIDED bank: 1 outcome needs review");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_job_must_not_give_up_a_row_whose_effect_has_landed() {
    require_python!();
    let [bug, fix] = runs("refund", "lose a response outside -> bank at POST /refunds");
    assert_has(&bug, "FAILS bank: effect-recorded");
    assert_has(&bug, "from pending to failed");
    assert_has(&fix, "HOLDS bank");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn only_the_effect_of_a_start_up_is_an_outcome_after_a_restart() {
    require_python!();
    let [bug, fix] = runs("notice", "kill bank, restart after 1s after POST /notice");
    assert_has(&bug, "FAILS bank: effect-once");
    assert_has(&fix, "outside POST /messages took effect again");
    assert_has(&fix, "UNDECIDED bank: 1 outcome");
}

#[test]
fn a_run_whose_requests_no_reference_has_is_compared_with_the_whole_workload() {
    require_python!();
    let [bug, fix] = runs("deposit", "lose a response bank -> tests at POST /deposit");
    assert_has(&bug, "bank accounts.cents higher");
    assert!(!fix.contains("REVIEW") && !fix.contains("FAILS"), "{fix}");
}

#[test]
fn a_changed_payload_that_gets_the_first_result_is_an_outcome_of_a_sweep() {
    require_python!();
    let [bug, fix] =
        [false, true].map(|is_fixed| report("order", is_fixed, &["sweep", "--seeds", "2"]));
    let line = "bank POST /order not refused if it has a used id and another payload";
    assert_has(&bug, line);
    assert_has(&bug, "UNDECIDED bank");
    assert!(!fix.contains("another payload") && !fix.contains("FAILS"), "{fix}");
}
