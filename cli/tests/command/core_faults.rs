//! Core faults and their follow-ups: the verdict's counts, and bugs that each kind finds.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod outages;

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use super::host_keys::project;
use super::system_files::output;
use super::{folder, holdover, json, light_http};

/// A system of the store and more hosts, each with the arguments of its program.
fn shop(hosts: &[(&str, &str)], faults: &str, is_fixed: bool) -> TempDir {
    let mut text = format!("name = 'shop'\n[faults]\n{faults}\n");
    for (table, arguments) in [("[hosts.store]\nready.port = 80", "'store'")].iter().chain(hosts) {
        let after = if *arguments == "'store'" { "" } else { "after = ['store']" };
        let fixed = if is_fixed { "1" } else { "" };
        text.extend([format!(
            "{table}\n{after}\nenv.FIXED = '{fixed}'\n\
             command = ['/usr/bin/python3', '-S', 'shop.py', {arguments}]\n"
        )]);
    }
    text += "[[rules]]\nname = 'once'\nunique = { event = 'stored', by = ['key'] }\n";
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    fs::write(folder.path().join("shop.py"), include_str!("core_faults/shop.py")).unwrap();
    folder
}

fn sweep(folder: &Path, options: &str) -> Value {
    let arguments = format!("sweep --json --no-shrink {options}");
    json(&holdover(folder, &arguments.split_whitespace().collect::<Vec<_>>()))
}

/// The first run that can be a follow-up: the first mutation of the second round.
const FIRST_FOLLOW_UP: u64 = 26;

/// Checks that the last of `runs` finds the bug, and that the fix passes them. Returns the fix's verdict.
#[track_caller]
fn finds_in_last_of(runs: u64, hosts: &[(&str, &str)], faults: &str) -> String {
    let report = sweep(shop(hosts, faults, false).path(), &format!("--seeds {runs}"));
    let last = report["failures"].as_array().unwrap().last();
    let last = last.map(|failure| (failure["finding"].as_str(), failure["run"].as_u64()));
    assert_eq!(last, Some((Some("once"), Some(runs - 1))), "{report:#}");
    output(shop(hosts, faults, true).path(), &format!("sweep --seeds {runs}"), 0)
}

const BOOKINGS: [(&str, &str); 2] =
    [("[clients.anna]", "'book', 'anna', '0'"), ("[clients.bert]", "'book', 'bert', '0.1'")];

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_verdict_counts_core_faults_and_names_the_budget_that_finishes_them() {
    let folder = shop(&BOOKINGS, "only = ['lose-request', 'lose-response']", true);
    let path = folder.path();
    // Anna reads and writes, and Bert only reads.
    let report = output(path, "sweep --seeds 1", 0);
    assert!(
        report.contains("PARTIAL shop: no failure in 1 of 4 core faults at effects"),
        "{report}"
    );
    assert!(report.contains("Next: --seeds 7 would try the 5 remaining core faults"), "{report}");
    let tried = |report: Value| report["core_faults"]["tried"].clone();
    assert_eq!(tried(sweep(path, "--seeds 6 --first-seed 7")), 5);

    for shard in ["1/2", "2/2"] {
        output(path, &format!("sweep --seeds 12 --shard {shard} --store shards"), 0);
    }
    let report = output(path, "merge shards", 0);
    assert!(report.contains("HOLDS shop: all 6 core faults at 3 sites"), "{report}");
    assert!(!report.contains("remaining"), "{report}");
    let merged = json(&holdover(path, &["merge", "shards", "--json"]));
    assert_eq!(
        ["sites", "total", "tried"].map(|key| merged["core_faults"][key].clone()),
        [3, 6, 6]
    );

    let random = output(path, "sweep --seeds 0..4", 0);
    for part in ["in 4 random runs. Next: with the default mix", "the 6 remaining core faults"] {
        assert!(random.contains(part), "{random}");
    }
    assert!(output(path, "sweep --seeds 0..4 --first-seed 1", 2).contains("use --seeds N"));
}

#[test]
fn the_budget_names_a_mix_that_is_not_the_default() {
    require_python!();
    let folder = shop(&BOOKINGS, "only = ['lose-request', 'lose-response']", true);
    let report = output(folder.path(), "sweep --seeds 2 --mix matrix=1", 0);
    let budget = "--seeds 6 --mix matrix=1,swarm=0,mutation=0";
    assert!(report.contains(&format!("{budget} would try the 4 remaining")), "{report}");
    let report = output(folder.path(), &format!("sweep {budget}"), 0);
    assert!(report.contains("HOLDS shop: all 6 core faults"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_pause_between_a_read_and_its_write_finds_a_race() {
    finds_in_last_of(1, &BOOKINGS, "only = ['freeze']");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_request_that_only_a_fault_causes_gets_its_core_faults() {
    let faults = "only = ['lose-response']\nlongest = '1s'";
    let verdict = finds_in_last_of(FIRST_FOLLOW_UP + 1, &[("[clients.payer]", "'pay'")], faults);
    assert!(verdict.contains("all 1 core fault at 1 site, 1 follow-up and"), "{verdict}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_replica_restarts_during_a_pause() {
    let hosts = [("[hosts.worker]\nreplicas = 2", "'work'"), ("[clients.idle]", "'emit', 'idle'")];
    let faults = "only = ['freeze', 'kill']\nnever-crash = ['store']\nlongest = '10s'";
    finds_in_last_of(FIRST_FOLLOW_UP + 1, &hosts, faults);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failing_client_does_not_end_the_sweep_before_a_rule_is_broken() {
    let faults = "only = ['freeze', 'lose-request', 'lose-response']";
    let report = sweep(shop(&[("[clients.guest]", "'give_up'")], faults, false).path(), "");
    let failures = report["failures"].as_array().unwrap();
    let first = |rule| failures.iter().find(|failure| failure["finding"] == rule).unwrap();
    let run = |rule| first(rule)["run"].as_u64().unwrap();
    assert!(run("client-succeeds") < run("once"), "{report:#}");
    assert_eq!(report["runs"], run("once") + 25, "{report:#}");
    // Three probes find no takeover.
    assert_eq!(first("once")["first_failing_run"], run("once") + 4);
}

#[test]
fn any_start_time_that_fails_without_faults_is_the_first_run() {
    for place in 1..4 {
        let mut times = [1, 2, 3, 4].map(|day| format!("2026-10-0{day}T12:00:00Z"));
        times[place] = "2027-02-28T12:00:00Z".into();
        let text = format!(
            "name = 'clock'\nstart-time = {times:?}\n[clients.date]\ncommand = ['date', '+event=day year=%Y']\n\
             [[rules]]\nname = 'early'\nnever = {{ event = 'day', where = {{ year = 2027 }} }}\n"
        );
        let folder = folder();
        fs::write(folder.path().join("holdover.toml"), text).unwrap();
        let report = sweep(folder.path(), "--seeds 1");
        assert_eq!(report["failures"][0]["finding"], "early", "{report:#}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_kill_between_two_keyed_effects_repeats_a_key_from_a_counter() {
    require_python!();
    let shop = |variables: &str| {
        let system = format!(
            "faults.only = ['kill']
            hosts.api = {{ service = 'http', idempotency.header = 'Idempotency-Key' }}
            [hosts.web]
            command = ['python3', '-S', 'shop.py', 'serve']
            env = {{ {variables} }}
            ready.port = 80
            [clients.tests]
            command = ['python3', '-S', 'shop.py', 'buy renew']
            after = 'web'
            may-fail = true"
        );
        project(&system, &[("shop.py", include_str!("each/shop.py")), light_http::FILE])
    };
    for variables in ["COUNTED = '1'", "COUNTED = '1', WITH_POSTAGE = '1'"] {
        let report = sweep(shop(variables).path(), "--depth effects --fail-fast");
        assert_eq!(report["failures"][0]["finding"], "one-intent-per-key", "{report:#}");
    }
    output(shop("").path(), "sweep --depth effects", 0);
}
