//! A request is all or nothing: the user's retry, states of failure, and a test's clean-up.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover_harness::trace::{Fate, Trace};
use tempfile::TempDir;

use super::light_http::write_script;
use super::lost_work::{assert_output, assert_run, assert_undecided};
use super::{folder, holdover, json};

const NO_LIMITS: &str = "reject a request bank -> outside with HTTP 503 at GET /limits";
const NO_PRINT: &str = "reject a request bank -> outside with HTTP 503 at POST /prints";

/// `keys` are those of the server, and then those of its client.
fn bank(test: &str, mode: &str, [server_keys, client_keys]: [&str; 2]) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'bank'
         [hosts.outside]
         service = 'http'
         routes = [{{ request = 'GET /limits', response = {{ cents = 500 }} }}]
         [hosts.bank]
         command = ['python3', '-S', 'bank.py', 'serve']
         env = {{ MODE = '{mode}' }}
         ready = {{ port = 80 }}
         {server_keys}
         [clients.tests]
         command = ['python3', '-S', 'bank.py', '{test}']
         after = 'bank'
         {client_keys}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("bank.py"), include_str!("retries/bank.py")).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_shows_a_debit_without_its_credit() {
    require_python!();
    let parts = [
        "FAILS bank: same-data",
        "this run | ann | 400",
        "The first `POST /transfers` of tests got `500`",
        "this run | ann | 700",
        "(the user tries again)",
        "set `retry-failed = false` in [clients.tests]",
    ];
    assert_run(bank("transfer", "", ["", ""]).path(), NO_LIMITS, 1, &parts);
    assert_run(bank("transfer", "atomic", ["", ""]).path(), NO_LIMITS, 0, &["HOLDS"]);
    assert_run(bank("transfer", "", ["", "retry-failed = false"]).path(), NO_LIMITS, 0, &[]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_hold_may_expire_before_the_retry_that_needs_it() {
    require_python!();
    for (bug, code, verdict) in [("", 0, "HOLDS"), ("leaks", 1, "FAILS")] {
        let folder = folder();
        let file = format!(
            "name = 'seats'
             hosts.web = {{ command = ['python3', '-S', 'seats.py', 'serve', '{bug}'], ready.port = 80, same-data = true }}
             clients.tests = {{ command = ['python3', '-S', 'seats.py', 'buy'], after = 'web', may-fail = true }}"
        );
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        write_script(folder.path(), "seats.py", include_str!("retries/seats.py"));
        let fault = "kill web, restart after 100s before POST /payments";
        assert_run(folder.path(), fault, code, &[verdict]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_blocked_retry_heads_its_report_and_its_responses_arrive() {
    require_python!();
    let folder = bank("issue", "", ["", "may-fail = true"]);
    let parts = [
        "FAILED work-finishes: the retry of `POST /issues` fails with `409`, after its first attempt left a row in `cards`.",
        "POST /issues => 409 (the user tries again",
    ];
    assert_output(folder.path(), &["run", "--fault", NO_LIMITS, "--save", "a.toml"], 1, &parts);
    assert_output(folder.path(), &["replay", "a.toml", "--trace", "a.json"], 1, &[]);
    let text = fs::read_to_string(folder.path().join("a.json")).unwrap();
    let trace = Trace::from_json("a.json", &text).unwrap();
    // The client exits with 1, which is no fault.
    let faults: Vec<_> = trace.faults.iter().map(|fault| fault.text.as_str()).collect();
    assert_eq!(faults, ["reject a request bank -> outside with HTTP 503"]);
    let responses = trace.messages.iter().filter(|message| message.to == "tests");
    let fates: Vec<_> = responses.map(|message| message.fate).collect();
    assert_eq!(fates, [Fate::Arrived; 4]);
}

#[test]
fn a_retry_has_the_secrets_of_its_first_attempt() {
    require_python!();
    let folder = bank("transfer", "", ["", "env-file = '.env'\nsecrets = ['LOGIN']"]);
    fs::write(folder.path().join(".env"), "LOGIN=opensesame").unwrap();
    assert_run(folder.path(), NO_LIMITS, 1, &["FAILS bank: same-data"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn two_failed_requests_are_judged_together() {
    require_python!();
    let outage = "partition bank | outside for 20s before GET /limits";
    assert_run(bank("both", "", ["", ""]).path(), outage, 1, &["FAILS bank: same-data"]);
    assert_run(bank("both", "atomic", ["", ""]).path(), outage, 0, &["HOLDS"]);
}

#[test]
fn a_new_state_is_an_outcome_until_it_is_declared() {
    require_python!();
    let line = "failed-states = { \"cards.state\" = [\"declined\"] }";
    assert_undecided(
        bank("order", "prints", ["", ""]).path(),
        NO_PRINT,
        "`declined`, not `printed`",
    );
    assert_run(bank("order", "prints", [line, ""]).path(), NO_PRINT, 0, &["HOLDS"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_clean_up_hides_no_duplicate() {
    require_python!();
    let fault = "lose a response bank -> tests at POST /cards";
    let parts = ["FAILS bank: same-data", "DELETE /cards"];
    assert_run(bank("tidy", "", ["", ""]).path(), fault, 1, &parts);
    assert_run(bank("tidy", "once", ["", ""]).path(), fault, 0, &["HOLDS"]);
}

#[test]
fn each_format_names_what_was_left_out() {
    require_python!();
    let folder = bank("order", "once", ["", ""]);
    let arguments = ["sweep", "--seeds", "1", "--json", "--junit", "a.xml", "--html", "a.html"];
    let report = json(&holdover(folder.path(), &arguments));
    assert_eq!(report["left_out"][0]["name"], "accounts", "{report}");
    for file in ["a.xml", "a.html"] {
        let text = fs::read_to_string(folder.path().join(file)).unwrap();
        assert!(text.contains("without any request"), "{file}: {text}");
    }
}

#[test]
fn a_misplaced_or_malformed_key_says_what_is_accepted() {
    for (keys, expected) in [
        (["failed-states = { state = ['declined'] }", ""], "expected a column with its values"),
        (["failed-states = { 'cards.state' = [] }", ""], "expected a column with its values"),
        (["retry-failed = false", ""], "`retry-failed`"),
        (["[hosts.other]\nservice = 'http'\nretry-failed = false", ""], "`retry-failed`"),
        (
            ["[hosts.other]\nservice = 'http'\nfailed-states = { 'a.b' = 'c' }", ""],
            "`failed-states`",
        ),
    ] {
        assert_run(bank("order", "", keys).path(), NO_PRINT, 2, &[expected]);
    }
}
