//! Takeovers of attempts that no poll starts.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::folder;
use super::light_http::write_script;
use super::lost_work::assert_output;

const HOLDS: &str = "rule no-stale-effect: holds";

/// `web` has the role of that name in the script. `hosts` are the others.
fn system(web: &str, mode: &str, amounts: &str, hosts: &str) -> TempDir {
    let program = |arguments: &str| {
        format!("command = ['python3', '-S', 'unpolled.py', {arguments}]\nenv.MODE = '{mode}'")
    };
    let [web, user] = [format!("'{web}'"), format!("'submit', {amounts}")].map(|one| program(&one));
    let hosts = hosts.replace("SCHEDULER", &program("'scheduler'"));
    let file = format!(
        "name = 'unpolled'
         [hosts.web]\n{web}\nready.port = 80\nvolumes = '/data'
         [clients.user]\n{user}\nafter = 'web'\n{hosts}"
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "unpolled.py", include_str!("takeovers/unpolled.py"));
    folder
}

fn prices(mode: &str) -> TempDir {
    let taxes = "[hosts.taxes]\nservice = 'http'
                 routes = [{ request = 'GET /rates', response = { cents = 20 } }]";
    system("prices", mode, "'900', '200'", taxes)
}

fn wallet(mode: &str) -> TempDir {
    system("wallet", mode, "'500', '70'", "[hosts.db]\nservice = 'redis'")
}

fn assert_stall(folder: &TempDir, link: &str, request: &str, code: i32, parts: &[&str]) {
    let fault = format!("stall {link} until a successor has finished the job before {request}");
    assert_output(folder.path(), &["run", "--fault", &fault], code, parts);
}

fn assert_sweep(folder: &TempDir, code: i32, parts: &[&str]) {
    let sweep = ["sweep", "--seeds", "3", "-j1", "--no-shrink", "--fail-fast"];
    assert_output(folder.path(), &sweep, code, parts);
}

#[test]
fn a_sweep_finds_the_late_write_of_a_queue_in_sqlite() {
    require_python!();
    let parts = [
        "FAILED no-stale-effect",
        "`prices.cents` of the row `mug` ends as `920`, but as `220`",
        "1. web claimed a job with `UPDATE jobs` in its own file",
        "its old attempt's `UPDATE prices` in its own file took effect",
    ];
    assert_sweep(&prices(""), 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_fence_holds_and_so_does_a_job_that_only_sets_its_time_again() {
    for mode in ["fenced", "idempotent"] {
        assert_stall(&prices(mode), "web -> taxes", "GET /rates", 0, &["no-stale-effect"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_handler_whose_lock_expires_loses_the_update_of_a_rival_that_waits_or_is_refused() {
    let parts = [
        "FAILED no-stale-effect",
        "`balance` ends as `500`, but as `570` if the requests take turns",
        "web took a lock for `PUT /changes/{id}`",
    ];
    for mode in ["", "refuses"] {
        assert_sweep(&wallet(mode), 1, &parts);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_late_write_may_leave_the_rivals_value_or_add_an_effect() {
    let hosts = "[hosts.db]\nservice = 'redis'\n[hosts.bank]\nservice = 'http'";
    let equal = system("wallet", "", "'50', '50'", hosts);
    assert_stall(&equal, "web -> db", "SET", 1, &["FAILED no-stale-effect", "but as `100`"]);
    let payouts = system("wallet", "pays-once", "'500', '70'", hosts);
    assert_stall(&payouts, "web -> db", "SET", 1, &["FAILED no-stale-effect", "POST /payouts"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_late_increment_and_the_last_of_two_overlapping_puts_are_right() {
    for (mode, request) in [("increments", "INCRBY"), ("replaces", "SET")] {
        assert_stall(&wallet(mode), "web -> db", request, 0, &[HOLDS]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_leader_that_is_deposed_with_pending_work_must_not_do_it() {
    let hosts = "[hosts.db]\nservice = 'redis'
                 [hosts.reports]\nservice = 'http'
                 [hosts.node]\nSCHEDULER\nreplicas = 2\nafter = 'db'
                 [faults]\nonly = ['takeover', 'freeze']";
    let parts = ["FAILED effect-once", "until its successor had finished the job, at `EVAL`"];
    assert_sweep(&system("inbox", "", "'1'", hosts), 1, &parts);
    assert_sweep(&system("inbox", "checks-term", "'1'", hosts), 0, &["no failure"]);
}
