//! CI output: one test case with a stable name per rule, situation, plan, row and design.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use super::{ONE_TAKEOVER, folder, holdover, is_refused, text};

/// Runs a command and returns each case's name and result. Checks that the XML lists them too.
fn cases(folder: &Path, arguments: &[&str]) -> Vec<(String, String)> {
    let files = ["--quiet", "--junit", "cases.xml", "--jsonl", "cases.jsonl"];
    let output = holdover(folder, &[arguments, &files].concat());
    assert!(output.stdout.is_empty(), "{arguments:?} is not quiet: {}", text(&output.stdout));
    let lines = fs::read_to_string(folder.join("cases.jsonl")).unwrap();
    let xml = fs::read_to_string(folder.join("cases.xml")).unwrap();
    is_valid(&folder.join("cases.xml"), &xml);
    let of_line = |line| {
        let data: Value = serde_json::from_str(line).unwrap();
        let part = |name: &str| data[name].as_str().unwrap().to_owned();
        let (group, name) = (part("group"), part("name"));
        assert!(xml.contains(&format!("<testcase classname=\"{group}\" name=\"{name}\"")), "{xml}");
        (format!("{group} {name}"), part("came"))
    };
    lines.lines().map(of_line).collect()
}

/// Asserts the structure that CI servers expect: suites with correct counts, and no more failures
/// and skips than cases.
#[track_caller]
fn is_valid(file: &Path, xml: &str) {
    // Check well-formedness if `xmllint` is installed.
    if let Ok(output) = Command::new("xmllint").arg("--noout").arg(file).output() {
        assert!(output.status.success(), "{}", text(&output.stderr));
    }
    let attribute = |line: &str, name: &str| -> String {
        let after = line.split(&format!(" {name}=\"")).nth(1);
        let value = after.unwrap_or_else(|| panic!("no {name}: {line}"));
        value.split('"').next().unwrap().to_owned()
    };
    let (mut cases, mut failures, mut skipped) = (0, 0, 0);
    let mut suites = 0;
    for line in xml.lines().map(str::trim) {
        if line.starts_with("<testsuite ") {
            (cases, failures, skipped) = (0, 0, 0);
            suites += 1;
            assert_eq!(attribute(line, "errors"), "0");
            let counts = ["tests", "failures", "skipped"].map(|name| attribute(line, name));
            let suite = xml.split(line).nth(1).unwrap().split("</testsuite>").next().unwrap();
            let count = |tag: &str| suite.matches(tag).count().to_string();
            assert_eq!(counts, [count("<testcase "), count("<failure "), count("<skipped ")]);
        }
        cases += usize::from(line.starts_with("<testcase "));
        failures += usize::from(line.starts_with("<failure "));
        skipped += usize::from(line.starts_with("<skipped "));
        assert!(failures + skipped <= cases, "a case came to two things: {line}");
    }
    assert!(suites > 0 && xml.starts_with("<?xml ") && xml.trim_end().ends_with("</testsuites>"));
}

fn came<'a>(cases: &'a [(String, String)], name: &str) -> &'a str {
    let found = cases.iter().find(|(known, _)| known == name);
    &found.unwrap_or_else(|| panic!("no case {name}: {cases:?}")).1
}

#[test]
fn a_sweep_has_a_case_for_each_rule_and_situation() {
    let folder = folder();
    let sweep = |design, seeds| {
        cases(folder.path(), &["sweep", "--design", design, "--seeds", seeds, "--no-shrink"])
    };
    let safe = sweep("push-before-ready", "40");
    assert_eq!(came(&safe, "push-before-ready.rules no-stale-effect"), "passed");
    assert_eq!(came(&safe, "push-before-ready.rules panic"), "passed");
    assert!(safe.iter().any(|(name, _)| name.contains(".situations authority-restarted")));
    let broken = sweep("highest-seen", "60");
    assert_eq!(came(&broken, "highest-seen.rules no-stale-effect"), "failed");
    let names = |cases: &[(String, String)]| -> Vec<String> {
        cases.iter().map(|(name, _)| name.split_once('.').unwrap().1.to_owned()).collect()
    };
    assert_eq!(names(&safe), names(&broken), "names do not depend on what is found");
}

#[test]
fn check_accept_and_replay_write_cases() {
    let folder = folder();
    let checked = cases(folder.path(), &[&["check", "highest-seen"][..], &ONE_TAKEOVER].concat());
    assert_eq!(came(&checked, "highest-seen.check no-stale-effect"), "failed");
    assert_eq!(came(&checked, "highest-seen.check epoch-monotonic"), "passed");
    assert_eq!(came(&checked, "highest-seen.check collision-blocks"), "skipped");
    let accepted = cases(folder.path(), &["accept", "--seeds", "5"]);
    let rows = accepted.iter().filter(|(name, _)| name.contains(".acceptance ")).count();
    assert!(rows > 10, "{accepted:?}");
    let plans =
        concat!(env!("CARGO_MANIFEST_DIR"), "/../seeds/highest-seen-no-stale-effect-11.toml");
    let saved = folder.path().join("saved");
    fs::create_dir(&saved).unwrap();
    fs::copy(plans, saved.join("monday.toml")).unwrap();
    let replayed = cases(folder.path(), &["replay", "--all", "saved"]);
    assert_eq!(replayed, [("highest-seen.saved-plans monday".to_owned(), "passed".to_owned())]);
    let replayed = cases(folder.path(), &["replay", "saved/monday.toml"]);
    assert_eq!(
        came(&replayed, "highest-seen.saved-plans monday"),
        "failed",
        "one alone has to hold"
    );
}

#[test]
fn failures_become_annotations_in_github_actions() {
    let folder = folder();
    let output = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(["check", "highest-seen", "--json"])
        .args(ONE_TAKEOVER)
        .current_dir(folder.path())
        .env("GITHUB_ACTIONS", "true")
        .env_remove("GITHUB_STEP_SUMMARY")
        .output()
        .unwrap();
    let errors = text(&output.stderr);
    let annotation = errors.lines().find(|line| line.starts_with("::error ")).expect(&errors);
    assert!(annotation.starts_with("::error title=highest-seen.check no-stale-effect::"));
    assert!(serde_json::from_slice::<Value>(&output.stdout).is_ok(), "the result is JSON still");
}

#[test]
fn an_unwritable_report_path_is_refused_up_front() {
    let arguments = ["sweep", "--junit", "nowhere/cases.xml"];
    is_refused(folder().path(), &arguments, &["--junit nowhere/cases.xml", "does not exist"]);
}
