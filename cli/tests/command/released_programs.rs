//! System files and plans of programs and MCP trials from earlier releases keep their verdicts.
//!
//! Digests are not compared, because they depend on the installed programs.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;
use std::process::Command;

use holdover::plan::SavedPlan;
use holdover::process::{MySql, Postgres, Redis};
use serde_json::{Value, json};

use super::released::{assert_keeps, read, sample};
use super::tools::is_installed;
use super::{folder, holdover, json as json_of, text};

/// Copies a directory of samples, because commands write beside them.
pub(super) fn copy_of(directory: &str) -> tempfile::TempDir {
    let folder = folder();
    let source = sample(&format!("{directory}/."));
    let copy = Command::new("cp").arg("-R").arg(source).arg(folder.path()).status();
    assert!(copy.unwrap().success());
    folder
}

/// Asserts that a plan injects each of its faults, and ends with `finding` or else passes. Returns the report of its
/// replay.
#[track_caller]
fn assert_replays(directory: &str, plan: &str, finding: Option<&str>) -> Value {
    let folder = copy_of(directory);
    let report = assert_replays_in(folder.path(), plan, finding, &["--trace", "trace.json"]);
    assert!(finding.is_none() || report["nearby_runs"] == 0, "{plan}: {report}");

    // The report of a passing plan does not show its faults.
    let trace: Value = read(folder.path().join("trace.json")).parse().unwrap();
    let injected = trace["faults"].as_array().unwrap();
    let saved = SavedPlan::load(&folder.path().join(format!("seeds/{plan}.toml"))).unwrap();
    for planned in &saved.plan.faults {
        let words = planned.fault.to_string();
        assert!(injected.iter().any(|fault| fault["text"] == words), "{plan}: no {words}");
    }
    report
}

#[track_caller]
fn assert_replays_in(folder: &Path, plan: &str, finding: Option<&str>, flags: &[&str]) -> Value {
    let file = format!("seeds/{plan}.toml");
    let output = holdover(folder, &[&["replay", &file, "--json"], flags].concat());
    let all = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(finding.is_some().into()), "{file}: {all}");
    let report = json_of(&output);
    assert_eq!(report["same_verdict"], true, "{file}: {all}");
    assert!(finding.is_none_or(|finding| report["finding"] == finding), "{file}: {all}");
    report
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn plans_with_each_trigger_still_fail() {
    for plan in ["time", "packet", "point", "event"] {
        assert_replays("81bfbd7/programs", plan, Some("one-charge-per-order"));
    }
    // This run fails before the triggers of some of its faults.
    let folder = copy_of("81bfbd7/programs");
    assert_replays_in(folder.path(), "swarm", Some("one-charge-per-order"), &[]);
}

#[test]
fn a_harmless_plan_still_passes() {
    require_python!();
    assert_replays("81bfbd7/programs", "short-pause", None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn plans_of_mcp_trials_still_fail() {
    // The server of `env` exits unless it receives the value that the plan contains.
    for plan in ["stdio", "http", "env"] {
        assert_replays("81bfbd7/mcp", plan, Some("done-once"));
    }
}

#[test]
fn system_files_keep_their_keys() {
    assert_replays("81bfbd7/every-key", "holds", None);
    assert_replays("81bfbd7/every-key", "stale-write", Some("no-stale-effect"));
}

fn has_services() -> bool {
    is_installed(Postgres::new().locate().and(Redis::new().locate()))
}

#[test]
fn system_files_keep_their_services() {
    if has_services() {
        assert_replays("81bfbd7/every-key", "reads", None);
    }
}

#[test]
fn site_labels_find_their_requests() {
    require_python!();
    assert_each_fault_finds_its_site("84503030/sites");
}

#[test]
fn labels_that_were_refined_since_find_their_requests() {
    require_python!();
    assert_each_fault_finds_its_site("84503030/operations");
}

/// The system's rule is broken only if each fault delays its own exchange.
fn assert_each_fault_finds_its_site(directory: &str) {
    let anchored = assert_replays(directory, "anchored", Some("a-fault-misses"));
    assert_eq!(anchored["nearby_runs"], 0);

    let folder = copy_of(directory);
    let output = holdover(folder.path(), &["replay", "seeds/words.toml", "--json"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
    assert_eq!(json_of(&output)["finding"], "a-fault-misses");
}

#[test]
fn plans_with_proxy_faults_keep_their_verdicts() {
    require_python!();
    assert_replays("84503030/proxy", "http-error-before", None);
    for plan in ["http-error-after", "duplicate-request", "forget-connection"] {
        assert_replays("84503030/proxy", plan, Some("one-charge"));
    }
    // This run fails before the packet that triggers one of its faults.
    let folder = copy_of("84503030/proxy");
    let unshrunk = assert_replays_in(folder.path(), "unshrunk", Some("one-charge"), &[]);
    assert_eq!(unshrunk["nearby_runs"], 0);
}

/// The plans have different seeds, and the explanation has a value that a server drew at start-up.
#[test]
fn plans_with_one_boot_seed_share_their_start_up() {
    require_python!();
    let [first, second] = ["duplicate-request", "boot-seed"].map(|plan| {
        assert_replays("84503030/proxy", plan, Some("one-charge"))["explanation"].take()
    });
    assert!(first.as_str().unwrap().contains("account=a"), "{first}");
    assert_eq!(first, second);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn system_files_keep_the_keys_of_servers_and_comparisons() {
    assert_replays("84503030/every-key", "holds", None);
    assert_replays("84503030/every-key", "differs", Some("same-log"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn plans_with_and_without_the_state_check_still_fail() {
    assert_replays("84503030/mcp", "stray-output", Some("protocol-output"));
    assert_replays("84503030/mcp", "state", Some("safe-to-retry"));
}

#[test]
fn labels_of_further_protocols_and_operations_find_their_packets() {
    require_python!();
    let report = assert_replays("4821824c/labels", "anchored", Some("anchored-fault-misses"));
    assert_eq!(report["nearby_runs"], 0);
}

/// Each fault in words costs a run.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn names_of_further_protocols_and_operations_find_their_packets() {
    let folder = copy_of("4821824c/labels");
    let output = holdover(folder.path(), &["replay", "seeds/words.toml", "--json"]);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));
    assert_eq!(json_of(&output)["finding"], "worded-fault-misses");
}

#[test]
fn outages_incomplete_responses_and_faults_of_timing_keep_their_effects() {
    require_python!();
    let report = assert_replays("4821824c/faults", "anchored", Some("a-fault-misses"));
    assert_eq!(report["nearby_runs"], 0);
}

#[test]
fn errors_of_stores_keep_their_effects() {
    if has_services() {
        let report = assert_replays("4821824c/stores", "anchored", Some("a-fault-misses"));
        assert_eq!(report["nearby_runs"], 0);
    }
}

/// The client checks the responses. Without a fault it must succeed, in spite of `may-fail`.
#[test]
fn system_files_keep_the_keys_of_stand_ins_and_routes() {
    require_python!();
    assert_replays("4821824c/stand-ins", "holds", None);
}

/// The run breaks the rule of each entry, so it passes only if all of them match.
#[test]
fn known_failures_of_each_kind_of_rule_keep_their_sites() {
    require_python!();
    let output = holdover(copy_of("4821824c/known").path(), &["run", "events.toml"]);
    let all = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{all}");
    let report = all.split_whitespace().collect::<Vec<_>>().join(" ");
    // `run` does not list the seventh, which accepts an assertion.
    for entry in (1..=10).filter(|entry| *entry != 7) {
        assert!(report.contains(&format!("Entry {entry} matched.")), "{entry}: {all}");
    }
}

#[test]
fn failures_at_stand_ins_keep_their_verdicts_and_sites() {
    require_python!();
    let folder = copy_of("4821824c/known");
    let replay_all = || json_of(&holdover(folder.path(), &["replay", "--all", "--json"]));
    let known = json!({ "status": "known" });
    assert_keeps(&replay_all(), &json!([known, known, known]), "with the entries");

    let file = folder.path().join("writes.toml");
    fs::write(&file, read(&file).split_once("[[known]]").unwrap().0).unwrap();
    let failures = ["effect-once", "no-stale-overwrite", "one-intent-per-key"]
        .map(|rule| json!({ "found": rule, "nearby_runs": 0 }));
    assert_keeps(&replay_all(), &json!(failures), "without the entries");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_plan_of_an_mcp_adapter_keeps_its_stand_in() {
    assert_replays("4821824c/mcp", "stand-in", Some("safe-to-retry"));
}

/// Asserts that a plan breaks `rule` as it was saved, without a search near it.
#[track_caller]
fn assert_still_breaks(directory: &str, plan: &str, rule: &str) {
    let report = assert_replays(directory, plan, Some(rule));
    assert_eq!(report["nearby_runs"], 0, "{plan}");
}

#[test]
fn rows_and_races_of_a_file_keep_their_verdicts() {
    require_python!();
    assert_still_breaks("25949c7b/rows", "doubled", "same-data");
    assert_still_breaks("25949c7b/rows", "unrecorded", "effect-recorded");
    assert_still_breaks("25949c7b/races", "sqlite", "same-data");
}

#[test]
fn settings_and_known_failures_still_accept_rows() {
    require_python!();
    for plan in ["ignored", "waiting", "known"] {
        assert_replays("25949c7b/rows", plan, None);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn rows_races_and_lock_timeouts_of_servers_keep_their_verdicts() {
    if is_installed(Postgres::new().locate().and(MySql::new().locate())) {
        assert_still_breaks("25949c7b/races", "postgres", "same-data");
        assert_still_breaks("25949c7b/races", "retry", "same-data");
        assert_still_breaks("25949c7b/mysql", "lock-timeout", "no-lock-timeout");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn webhooks_of_stand_ins_and_tests_keep_their_verdicts() {
    assert_still_breaks("25949c7b/webhooks", "repeated", "same-data");
    assert_still_breaks("25949c7b/webhooks", "redelivered", "work-finishes");
    assert_still_breaks("25949c7b/webhooks", "retry-request", "work-finishes");
}

/// The client checks the model's replies and the conditions of routes in each run.
#[test]
fn providers_and_conditions_keep_their_keys_and_verdicts() {
    require_python!();
    for plan in ["repeatable", "silence"] {
        assert_replays("25949c7b/providers", plan, None);
    }
    for plan in ["saved-error", "mail"] {
        assert_still_breaks("25949c7b/providers", plan, "effect-once");
    }
}

#[test]
fn reads_and_files_keep_their_verdicts_and_settings() {
    require_python!();
    for plan in ["read-back", "further-read", "files"] {
        assert_still_breaks("99666de3/state", plan, "same-data");
    }
    for plan in ["no-read-back", "ignored"] {
        assert_replays("99666de3/state", plan, None);
    }
}

#[test]
fn a_failed_write_is_still_sent_again_unless_that_is_off() {
    require_python!();
    assert_still_breaks("99666de3/state", "retry", "same-data");
    assert_replays("99666de3/state", "no-retry", None);
}

/// The first test of each file would pass.
#[test]
fn plans_keep_their_test() {
    require_python!();
    for plan in ["each", "each-printed"] {
        assert_still_breaks("99666de3/state", plan, "same-data");
    }
}

#[test]
fn keys_and_races_of_redis_keep_their_verdicts() {
    require_python!();
    if is_installed(Redis::new().locate()) {
        for plan in ["redis", "race", "race-with-read"] {
            assert_still_breaks("99666de3/state", plan, "same-data");
        }
    }
}

#[test]
fn servers_are_still_read_with_their_logins() {
    if has_services() {
        for plan in ["postgres", "redis"] {
            assert_still_breaks("99666de3/servers", plan, "same-data");
        }
    }
}

/// The clients check the addresses of stand-ins and the version of Stripe's API.
#[test]
fn failed_states_held_writes_and_current_stand_ins_keep_their_verdicts() {
    require_python!();
    for plan in ["failed-state", "stores"] {
        assert_replays("99666de3/every-key", plan, None);
    }
    assert_still_breaks("99666de3/every-key", "held-write", "no-stale-overwrite");
}

#[test]
fn a_pack_keeps_its_pauses() {
    require_python!();
    assert_still_breaks("99666de3/packs", "pack", "one-slow-call");
}

#[test]
fn a_takeover_keeps_its_stale_write() {
    require_python!();
    assert_replays("46d47f6c/jobs", "claimed", Some("no-stale-effect"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn rejected_writes_and_plans_of_a_checklist_keep_their_verdicts() {
    assert_replays("46d47f6c/jobs", "finished", None);
    assert_replays("46d47f6c/jobs", "checklist", Some("no-stale-effect"));
    assert_replays("46d47f6c/jobs", "checklist-with-crash", None);
}

#[test]
fn a_plan_keeps_its_check_of_ids() {
    require_python!();
    assert_replays("46d47f6c/jobs", "new-key", Some("effect-once"));
}

#[test]
fn the_plan_of_a_question_has_an_outcome() {
    require_python!();
    let folder = copy_of("46d47f6c/question");
    let arguments = ["replay", "seeds/asked.toml", "--json"];
    let report = json_of(&super::holdover_with(folder.path(), &arguments, &[]));
    assert_eq!(report["outcomes"][0]["differences"][0]["data"], "POST /search");
}

/// The client checks each variable and the condition of a route.
#[test]
fn system_files_keep_their_variables_from_other_files() {
    assert_replays("46d47f6c/every-key", "holds", None);
}

/// Only the file's `reads` show the second note.
#[test]
fn system_files_keep_the_calls_and_reads_of_agents() {
    require_python!();
    assert_replays("46d47f6c/mcp", "retry", Some("safe-to-retry"));
}

/// Only the calls file has arguments that the server accepts.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_calls_file_keeps_its_calls() {
    let command = "mcp --json --name keys --config client.json --calls calls.toml --exclude-tool erase --allow-stray-output --agents 1 --seeds 4 --no-shrink";
    let arguments: Vec<_> = command.split(' ').collect();
    let output = holdover(copy_of("84503030/mcp").path(), &arguments);
    assert_eq!(json_of(&output)["failures"][0]["finding"], "safe-to-retry");
}
