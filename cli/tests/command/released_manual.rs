//! The commands, flags, TOML listings and JSON keys in the manual of release 46d47f6c still work.
//!
//! These tests read a frozen copy, and `documented.rs` reads today's pages. Edit the copy only to
//! apply an upgrade step of the changelog.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use holdover::model::design::Design;
use holdover::plan::SavedPlan;
use serde_json::Value;

use super::released::{read, sample};
use super::released_programs::copy_of;
use super::{assert_exits, folder, holdover, is_refused, json, text};

fn manual(file: &str) -> String {
    read(sample("46d47f6c/manual").join(file))
}

fn commands() -> Vec<Vec<String>> {
    manual("commands.txt").lines().map(|line| shlex::split(line).unwrap()).collect()
}

/// `--help` ends a command once the arguments before it have been parsed.
#[test]
fn commands_are_accepted() {
    let folder = folder();
    for words in commands() {
        let ours = words.iter().map(String::as_str).take_while(|word| *word != "--");
        let arguments: Vec<_> = ours.chain(["--help"]).collect();
        assert_exits(&holdover(folder.path(), &arguments), 0, &words.join(" "));
    }
}

#[test]
fn the_faults_of_commands_are_understood() {
    let parse = |fault: &str| {
        SavedPlan::from_toml("", &format!("system = 'shop'\nplan.faults = ['{fault}']"))
    };
    let words = commands().concat();
    let faults: Vec<_> = words.windows(2).filter(|pair| pair[0] == "--fault").collect();
    assert!(faults.len() > 10);
    for pair in faults {
        assert_eq!(parse(&pair[1]).unwrap().plan.faults.len(), 1, "{}", pair[1]);
    }
    assert!(parse("tickle worker before COMMIT").is_err());
}

#[test]
fn flags_are_accepted() {
    let folder = folder();
    for entry in manual("flags.txt").split("\n\n") {
        let (command, flags) = entry.split_once('\n').unwrap();
        let help = holdover(folder.path(), &[command, "-h"]);
        assert_exits(&help, 0, command);
        let help = text(&help.stdout);
        for flag in flags.split_whitespace() {
            let (name, takes_value) = (flag.trim_end_matches('='), flag.ends_with('='));
            // A line starts with `-j, --jobs <N>` or the like.
            let mut usages = help.lines().filter_map(|line| line.trim().split("  ").next());
            let is_listed = usages.any(|usage| {
                usage.starts_with('-')
                    && usage.split([' ', ',']).any(|word| word == name)
                    && usage.contains('<') == takes_value
            });
            if is_listed {
                continue;
            }
            // The flag may be a hidden alias.
            let given = if takes_value { format!("{name}=1") } else { name.into() };
            let output = holdover(folder.path(), &[command, &given, "--help"]);
            let error = text(&output.stderr);
            assert!(
                output.status.success() || error.contains("invalid value"),
                "{command} {flag}: {error}"
            );
        }
    }
}

/// The text of each TOML listing of one kind.
fn listings(kind: &str) -> Vec<String> {
    let all: Value = toml::from_str(&manual("listings.toml")).unwrap();
    let listings = all[kind].as_array().unwrap().iter();
    listings.map(|listing| listing["text"].as_str().unwrap().to_owned()).collect()
}

/// Most listings are parts of a file, and their programs exist only on the reader's machine. An
/// empty name stops the command after it has parsed every key and value.
#[test]
fn system_files_are_parsed() {
    let folder = folder();
    let assert_stops_at = |listing: &str, reason| {
        let rest = if listing.starts_with("name = ") {
            listing.split_once('\n').unwrap().1
        } else {
            listing
        };
        fs::write(folder.path().join("holdover.toml"), format!("name = ''\n{rest}")).unwrap();
        is_refused(folder.path(), &["run"], &[reason]);
    };
    for listing in listings("systems") {
        assert_stops_at(&listing, "`name` must not be empty");
    }
    assert_stops_at("[hosts.web]\ncomand = ['true']", "comand");
}

#[test]
fn designs_and_plans_are_parsed() {
    for listing in listings("designs") {
        assert_ne!(Design::from_toml("ours.toml", &listing).unwrap(), Design::default());
    }
    let plan = SavedPlan::from_toml("", &listings("plans")[0]).unwrap();
    assert_eq!(plan.plan.faults.len(), 2);
}

#[test]
fn a_mapping_file_is_applied() {
    let folder = folder();
    let line = r#"{"action":"write_ok","job":{"id":"j1"},"resource":"r","worker":"A","term":1}"#;
    fs::write(folder.path().join("app.jsonl"), line).unwrap();
    fs::write(folder.path().join("mapping.toml"), &listings("mappings")[0]).unwrap();
    let arguments = ["audit", "--map-file", "mapping.toml", "app.jsonl", "--json"];
    assert_eq!(json(&holdover(folder.path(), &arguments))["events"]["effect-committed"], 1);
}

#[test]
fn a_calls_file_is_applied() {
    let folder = folder();
    fs::write(folder.path().join("calls.toml"), &listings("calls")[0]).unwrap();
    let arguments = ["mcp", "--calls", "calls.toml", "--print-system", "--", "true"];
    let output = holdover(folder.path(), &arguments);
    assert_exits(&output, 0, "mcp");
    let system: Value = toml::from_str(&text(&output.stdout)).unwrap();
    let calls: Value = toml::from_str(&listings("calls")[0]).unwrap();
    for key in ["setup", "calls", "reads"] {
        assert_eq!(system["clients"]["agent"]["mcp"][key], calls[key]);
    }
}

/// Whether there is a value at `path`. A list needs it in one of its items.
fn has(value: &Value, path: &[&str]) -> bool {
    match (value, path) {
        (_, []) => true,
        (Value::Array(items), _) => items.iter().any(|item| has(item, path)),
        (_, [key, rest @ ..]) => value.get(key).is_some_and(|value| has(value, rest)),
    }
}

/// Runs a command with `--json`, and asserts its exit code and the dotted paths of its keys.
#[track_caller]
fn assert_prints(folder: &Path, command: &str, code: i32, keys: &str) -> Value {
    let arguments: Vec<_> = command.split(' ').chain(["--json"]).collect();
    let output = holdover(folder, &arguments);
    assert_exits(&output, code, command);
    let report = json(&output);
    for key in keys.split_whitespace() {
        assert!(has(&report, &key.split('.').collect::<Vec<_>>()), "{command}: no {key}");
    }
    report
}

const SWEEP_KEYS: &str = "
    verdict holds rules.status rules.judged_runs failures outcomes warnings caveats shortfall
    undecoded left_out horizon saved_plans other_systems
    core_faults.sites core_faults.total core_faults.tried core_faults.equivalent core_faults.packed
    core_faults.quick.sites core_faults.quick.total core_faults.quick.tried
    core_faults.depths.effects.sites core_faults.depths.effects.total
    core_faults.depths.effects.tried";

#[test]
fn json_keys_of_a_shard_are_printed() {
    require_python!();
    let folder = copy_of("46d47f6c/question");
    let keys = format!("{SWEEP_KEYS} shard shard_format shard_data shard_sha256");
    assert_prints(folder.path(), "sweep --seeds 2 --shard 1/1 --save plans", 0, &keys);
}

#[test]
fn json_keys_of_merges_are_printed() {
    let folder = copy_of("46d47f6c/shards");
    let keys = format!("{SWEEP_KEYS} failures.site failures.harm failures.first_failing_run");
    assert_eq!(assert_prints(folder.path(), "merge failing", 1, &keys)["verdict"], "fails");
    assert_eq!(assert_prints(folder.path(), "merge passing --strict", 1, "")["verdict"], "partial");
    assert_prints(folder.path(), "merge passing/shard-1-of-2.json", 1, "shard_problems");

    let keys = "failures.test left_out.host left_out.name left_out.reason";
    assert_prints(copy_of("99666de3/shards").path(), "merge each", 1, keys);
}

#[test]
fn json_keys_of_checks_rollouts_and_audits_are_printed() {
    let (designs, bounds) = (sample("46d47f6c/designs"), "--operations 1 --takeovers 1");
    let keys = "verdict rules searched assumed_safeguards code_failures open_points";
    assert_prints(&designs, &format!("check failed.toml {bounds}"), 1, keys);
    let rollout = format!("rollout job-table-http.toml job-table-http.toml {bounds}");
    assert_eq!(assert_prints(&designs, &rollout, 0, "")["answer"], "unchanged");
    assert_prints(&sample(""), "audit receipts-1", 1, "rules.status");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn json_keys_of_saved_plans_checklists_and_observed_designs_are_printed() {
    let folder = copy_of("46d47f6c/jobs");
    let keys = "saved_plans.status saved_plans.nearby_runs saved_plans.reason";
    assert_prints(folder.path(), "sweep new-key.toml --seeds 1 --no-shrink", 1, keys);
    let keys = "rows.status rows.summary rows.timeline";
    assert_prints(folder.path(), "accept highest-seen.toml --checklist takeover", 1, keys);
    let keys = "design evidence code_failures open_points gaps";
    assert_prints(folder.path(), "design --from highest-seen.toml", 0, keys);
}
