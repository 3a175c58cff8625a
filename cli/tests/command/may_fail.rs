//! Ordinary tests as the workload: clients that may fail or hang under faults.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::system_files::output;
use super::{folder, holdover, is_refused, json};

const RULE: &str = "[[rules]]\nname = 'once'\nunique = { event = 'charged' }\n";
const LOSS: &str = "lose a response web -> tests after POST /order";

/// A web server, and a test that reacts to an error as `on_error` says.
fn shop(on_error: &str, rest: &str, is_fixed: bool) -> TempDir {
    let python = "'/usr/bin/python3', '-S', 'web.py'";
    let text = format!(
        "name = 'shop'\nfaults.only = ['lose-response']\n\
         [hosts.web]\ncommand = [{python}, 'serve', '{is_fixed}']\nready.port = 80\n\
         [clients.tests]\ncommand = [{python}, 'test', '{on_error}']\nafter = 'web'\n{rest}"
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    fs::write(folder.path().join("web.py"), include_str!("may_fail/web.py")).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_rules_decide_after_a_test_fails_or_hangs() {
    require_python!();
    for (on_error, restart) in [("exit", "never"), ("hang", "never"), ("exit", "on-failure")] {
        let rest = format!("may-fail = true\nrestart = '{restart}'\n{RULE}");
        for (is_fixed, verdict) in [(false, "once is broken"), (true, "hung in 1 of 1 run")] {
            let run = holdover(shop(on_error, &rest, is_fixed).path(), &["run", "--fault", LOSS]);
            let report = super::text(&run.stdout) + &super::text(&run.stderr);
            assert_eq!(run.status.success(), is_fixed, "{report}");
            assert!(report.contains(verdict), "{report}");
        }
    }
}

#[test]
fn a_test_must_pass_without_faults() {
    require_python!();
    let folder = shop("always", &format!("may-fail = true\n{RULE}"), true);
    assert!(output(folder.path(), "sweep", 1).contains("FAILS shop: client-succeeds"));
}

#[test]
fn a_run_that_a_client_ends_is_no_evidence() {
    require_python!();
    let report = output(shop("exit", RULE, false).path(), "sweep --seeds 1 --no-shrink", 1);
    assert!(report.contains("use `may-fail = true`"), "{report}");
    assert!(report.contains("ended 1 of 1 run early"), "{report}");
    assert!(!report.contains("rules checked") && report.contains("tried 0 of "), "{report}");
}

#[test]
fn a_sweep_with_nothing_else_to_check_does_not_pass() {
    require_python!();
    let folder = shop("exit", "may-fail = true", true);
    let report = json(&holdover(folder.path(), &["sweep", "--seeds", "1", "--json"]));
    assert_eq!(report["holds"], false);
    assert_eq!(report["tolerated_client_failures"], 1);
    assert!(report["shortfall"].as_str().unwrap().ends_with("Add a rule"), "{report:#}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_sweep_with_nothing_to_check_stops_at_once_and_says_what_to_add() {
    require_python!();
    let folder = shop("exit", "may-fail = true", true);
    for length in ["-j 1", "--seeds 120 -j 2", "--depth effects --duration 10m"] {
        let report = output(folder.path(), &format!("sweep {length}"), 1);
        for part in
            ["Add a [[rules]] table", "ending early", " 1 run in ", "FAILS shop: not checked"]
        {
            assert!(report.contains(part), "no {part:?} in {report}");
        }
    }
    for length in ["--seeds 0..2", "--seeds 2 --check-determinism", "--seeds 2 --require rare"] {
        let report = output(folder.path(), &format!("sweep {length}"), 1);
        assert!(report.contains(" 2 runs in "), "{report}");
    }
}

/// A shop whose test runs some Python code when a request fails.
fn with_error_path(on_error: &str, rest: &str) -> TempDir {
    let folder = shop("exit", &format!("may-fail = true\n{rest}"), true);
    let program = include_str!("may_fail/web.py")
        .replace("time.sleep(1e6 if", &format!("{on_error}; time.sleep(1e6 if"));
    fs::write(folder.path().join("web.py"), program).unwrap();
    folder
}

#[test]
fn a_rule_that_only_a_fault_exercises_keeps_the_sweep_going() {
    require_python!();
    let rule = "[[rules]]\nname = 'calm'\nnever.event = 'alarm'\nallow-absent = true";
    let folder = with_error_path("print('event=alarm', flush=True)", rule);
    let report = output(folder.path(), "sweep --seeds 3 --no-shrink", 1);
    assert!(report.contains("FAILS shop: calm") && report.contains(" 3 runs in "), "{report}");
    assert!(!report.contains("nothing can be checked"), "{report}");
}

#[test]
fn a_stand_in_that_only_a_fault_reaches_keeps_the_sweep_going() {
    require_python!();
    let page = "import urllib.request; urllib.request.urlopen('http://pager/alerts', b'{}')";
    let folder = with_error_path(page, "[hosts.pager]\nservice = 'http'");
    let report = output(folder.path(), "sweep --seeds 2", 0);
    assert!(report.contains("no stand-in received an effect, and there is no other"), "{report}");
    assert!(report.contains(" 2 runs in ") && !report.contains("never got a request"), "{report}");
}

#[test]
fn a_stand_in_without_a_request_is_a_blind_spot() {
    require_python!();
    for (stand_in, verdict) in
        [("", "HOLDS shop"), ("[hosts.desk]\nservice = 'http'", "PARTIAL shop")]
    {
        let folder = shop("exit", &format!("may-fail = true\n{RULE}{stand_in}"), true);
        let report =
            output(folder.path(), "sweep --depth all --junit junit.xml --html page.html", 0);
        assert!(report.contains(verdict) && report.contains(" all "), "{report}");
        let read = |file| fs::read_to_string(folder.path().join(file)).unwrap();
        for text in [report, read("junit.xml"), read("page.html")] {
            assert_eq!(text.contains("desk never got a request"), !stand_in.is_empty(), "{text}");
        }
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_result_of_half_a_workload_is_compared() {
    let rest = "may-fail = true\n[[rules]]\nname = 'same'\n\
                same-result = ['/usr/bin/python3', '-S', 'web.py', 'dump']";
    let report = output(shop("exit", rest, true).path(), "sweep --seeds 2 --verbose", 0);
    assert!(report.contains("a client failed or hung in 2 of 2 runs"), "{report}");
    assert!(report.contains("each rule could judge: same 2"), "{report}");
}

#[test]
fn only_a_client_under_faults_may_fail() {
    for table in ["[hosts.other]", "[clients.other]\nprepare = true"] {
        let folder = shop("exit", &format!("{table}\ncommand = ['true']\nmay-fail = true"), true);
        is_refused(folder.path(), &["run"], &["holdover.toml:1", "applies to clients without"]);
    }
}
