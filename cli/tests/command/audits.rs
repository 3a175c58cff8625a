//! Tests of `holdover audit`.

use std::fs::{self, OpenOptions};
use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;

use super::{folder, holdover, is_refused, json, text};

/// A saved plan with a stale write.
const SAVED: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../seeds/highest-seen-no-stale-effect-11.toml");

/// Two consecutive takeovers.
const TAKEOVERS: [&str; 2] = [
    r#"{"event":"lease-granted","resource":"routes","worker":"A","epoch":2,"granted_at_ns":1,"expires_at_ns":5}"#,
    r#"{"event":"lease-granted","resource":"routes","worker":"B","epoch":3,"granted_at_ns":9,"expires_at_ns":15}"#,
];

/// Writes the receipts of a run to `logs/`.
fn log(folder: &Path, run: &str) {
    holdover(folder, &["replay", run, "--receipts", "logs"]);
    assert!(folder.join("logs/authority.jsonl").exists());
}

#[test]
fn the_logs_of_a_failing_run_fail_the_audit() {
    let folder = folder();
    log(folder.path(), SAVED);
    let audit = ["audit", "logs", "--design", "highest-seen"];
    let output = holdover(folder.path(), &audit);
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{printed}{}", text(&output.stderr));
    assert!(printed.starts_with("BROKEN no-stale-effect: "), "{printed}");
    let line =
        printed.lines().find(|line| line.contains("logs/destination.jsonl:")).expect(&printed);
    let number = line.split("jsonl:").nth(1).unwrap().split(' ').next().unwrap();
    let log = fs::read_to_string(folder.path().join("logs/destination.jsonl")).unwrap();
    let said = log.lines().nth(number.parse::<usize>().unwrap() - 1).unwrap();
    assert!(said.contains("effect-committed"), "{line}: {said}");

    let files = ["--json", "--html", "a.html", "--trace", "a.json", "--jsonl", "cases.jsonl"];
    let report = json(&holdover(folder.path(), &[&audit[..], &files].concat()));
    assert_eq!(
        (&report["verdict"], &report["broken"]["no-stale-effect"]),
        (&"broken".into(), &1.into())
    );
    let read = |file: &str| fs::read_to_string(folder.path().join(file)).unwrap();
    assert!(read("a.html").starts_with("<!doctype html>") && read("a.html").contains("jsonl:"));
    let trace = holdover::trace::Trace::from_json("a.json", &read("a.json")).unwrap();
    assert_eq!(trace.found.unwrap().rule, "no-stale-effect");
    let cases = read("cases.jsonl");
    let case = cases.lines().find(|case| case.contains(r#""name":"no-stale-effect""#)).unwrap();
    assert!(case.contains(r#""came":"failed""#), "{case}");
}

/// The logs come from an authority that loses its epochs on restart.
#[test]
fn logs_that_contradict_the_design_are_reported() {
    let folder = folder();
    let seeds = concat!(env!("CARGO_MANIFEST_DIR"), "/../seeds");
    log(folder.path(), &format!("{seeds}/epoch-in-memory-epoch-monotonic-49.toml"));
    let audit = |design| {
        let options = ["audit", "logs", "--against-model", "--json", "--design", design];
        json(&holdover(folder.path(), &options))["model"]["wrong"].clone()
    };
    assert_eq!(audit("epoch-in-memory"), Value::Null);
    let wrong = audit("push-before-ready");
    assert_eq!(wrong["at"], "logs/authority.jsonl:2", "{wrong}");
    is_refused(folder.path(), &["audit", "logs", "--against-model"], &["--design"]);
}

#[test]
fn the_documented_example_matches_the_output() {
    let folder = folder();
    fs::create_dir(folder.path().join("seeds")).unwrap();
    let plan = Path::new(SAVED);
    fs::copy(plan, folder.path().join("seeds").join(plan.file_name().unwrap())).unwrap();
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/other-uses/audit.md");
    let page = fs::read_to_string(page).unwrap();
    let tried = page.split("## Example").nth(1).unwrap().split("\n## ").next().unwrap();
    let mut last = String::new();
    for command in tried.lines().filter_map(|line| line.strip_prefix("holdover ")) {
        let arguments: Vec<_> = command.split(' ').collect();
        last = text(&holdover(folder.path(), &arguments).stdout);
    }
    assert!(tried.contains(&format!("```text\n{last}```")), "it says now:\n{last}");
}

#[test]
fn the_logs_of_a_safe_run_are_clean() {
    let folder = folder();
    log(folder.path(), "3");
    let output = holdover(folder.path(), &["audit", "logs"]);
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{printed}{}", text(&output.stderr));
    assert!(printed.contains("the safe default") && printed.ends_with("HOLDS\n"), "{printed}");
}

#[test]
fn skipped_lines_are_reported_and_prevent_a_pass() {
    let folder = folder();
    let lines = [
        TAKEOVERS[0],
        "{\"event\":\"effe",
        "INFO started",
        r#"{"event":"effect-commited"}"#,
        TAKEOVERS[1],
    ];
    fs::write(folder.path().join("log"), lines.join("\n")).unwrap();
    let output = holdover(folder.path(), &["audit", "log"]);
    let printed = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{printed}");
    for part in [
        "log:2: invalid JSON",
        "log:4: unknown event `effect-commited`",
        "1 unrelated line",
        "INCOMPLETE",
    ] {
        assert!(printed.contains(part), "no {part:?} in {printed}");
    }
}

#[test]
fn logs_without_evidence_are_refused() {
    let folder = folder();
    fs::write(folder.path().join("app.log"), "INFO started\n").unwrap();
    is_refused(
        folder.path(),
        &["audit", "--quiet", "app.log"],
        &["no event", "expected lines such as {"],
    );
    is_refused(folder.path(), &["audit", "ap.log", "b.log"], &["ap.log: ", "app.log?", "b.log: "]);
    is_refused(folder.path(), &["audit", "app.log", "--as-designed"], &["--design"]);
}

#[test]
fn standard_input_is_a_log_too() {
    let mut child = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(["audit", "-"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let packed = TAKEOVERS.join("\n");
    child.stdin.take().unwrap().write_all(packed.as_bytes()).unwrap();
    let output = child.wait_with_output().unwrap();
    assert!(text(&output.stdout).contains("2 events from 1 host;"), "{}", text(&output.stdout));
}

/// Writes a log with the team's own names and these fencing tokens.
fn own_log(folder: &Path, worker: &str, tokens: [u64; 2]) {
    let line = |token| {
        let record = serde_json::json!({
            "event": "write_ok", "job_id": token, "resource": "routes", "worker": worker,
            "intent_hash": format!("h{token}"), "fencing_token": token,
        });
        format!("{record}\n")
    };
    fs::write(folder.join("log"), tokens.map(line).concat()).unwrap();
    let mapping = "fields.operation_id = 'job_id'\nevents.effect-committed = 'write_ok'";
    fs::write(folder.join("map.toml"), mapping).unwrap();
}

const MAPPED: [&str; 6] =
    ["audit", "log", "--map-file", "map.toml", "--map", "epoch=fencing_token"];

#[test]
fn unknown_names_get_a_suggested_mapping() {
    let folder = folder();
    own_log(folder.path(), "A", [41, 42]);
    let output = holdover(folder.path(), &["audit", "log"]);
    let report = text(&output.stdout);
    assert_eq!(output.status.code(), Some(2), "{report}");
    for part in [
        "files without events\n  log\n",
        "--map epoch=fencing_token",
        "--map effect-committed=write_ok",
    ] {
        assert!(report.contains(part), "no {part:?} in {report}");
    }
    assert_eq!(holdover(folder.path(), &MAPPED).status.code(), Some(0));
    is_refused(folder.path(), &["audit", "log", "--map", "epoch"], &["NAME=YOURS"]);
}

#[test]
fn the_table_json_and_junit_agree() {
    let folder = folder();
    own_log(folder.path(), "A", [42, 41]);
    let table = text(&holdover(folder.path(), &MAPPED).stdout);
    let table = table.split_whitespace().collect::<Vec<_>>().join(" ");
    let report =
        json(&holdover(folder.path(), &[&MAPPED[..], &["--json", "--junit", "a.xml"]].concat()));
    let junit = fs::read_to_string(folder.path().join("a.xml")).unwrap();
    let mut statuses = std::collections::BTreeSet::new();
    for rule in report["rules"].as_array().unwrap() {
        let [name, status, reason] =
            ["invariant", "status", "reason"].map(|key| rule[key].as_str().unwrap());
        assert!(
            table.contains(&format!("{name} {} {reason}", status.replace('-', " "))),
            "{rule}: {table}"
        );
        let case = junit
            .split("<testcase")
            .find(|case| case.contains(&format!("name=\"{name}\"")))
            .unwrap();
        assert_eq!(
            (case.contains("<failure"), case.contains("<skipped")),
            (status == "broken", status == "not-checked"),
            "{case}"
        );
        statuses.insert(status);
    }
    assert_eq!(statuses.len(), 3);
    let receipt = &report["findings"][0]["rests_on"][1]["event"]["effect-committed"]["receipt"];
    assert_eq!((&receipt["intent_hash"], &receipt["version_after"]), (&"h41".into(), &Value::Null));
}

#[test]
fn logged_names_stay_text() {
    let folder = folder();
    own_log(folder.path(), &format!("\u{1b}[31m\n##[error]{}", " ::error::x".repeat(30)), [42, 41]);
    let report = text(&holdover(folder.path(), &MAPPED).stdout);
    assert!(report.contains(r"\u{1b}[31m\n") && !report.contains("##["), "{report}");
    assert!(!report.lines().any(|line| line.trim_start().starts_with("::")), "{report}");
}

#[test]
fn a_log_that_no_rule_could_fail_does_not_pass() {
    let folder = folder();
    fs::write(folder.path().join("log"), "event=takeover-complete resource=r worker=B epoch=2")
        .unwrap();
    let output = holdover(folder.path(), &["audit", "log"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stdout).ends_with("INCOMPLETE no rule could be checked\n"));
}

#[cfg(unix)]
#[test]
fn a_followed_log_is_audited_as_it_grows() {
    let folder = folder();
    let path = folder.path().join("log");
    fs::write(&path, format!("{}\n", TAKEOVERS[0])).unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(["audit", "--follow", "--json"])
        .arg(&path)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let again = TAKEOVERS[1].replace("\"epoch\":3", "\"epoch\":2");
    let mut log = OpenOptions::new().append(true).open(&path).unwrap();
    writeln!(log, "{again}").unwrap();
    let mut stdout = BufReader::new(child.stdout.take().unwrap());
    let mut line = String::new();
    stdout.read_line(&mut line).unwrap();
    let finding: Value = serde_json::from_str(&line).unwrap();
    assert_eq!(finding["invariant"], "epoch-monotonic");
    assert!(finding["rests_on"][1]["at"].as_str().unwrap().ends_with("log:2"), "{line}");

    let kill = Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
    assert!(kill.success());
    let mut rest = String::new();
    stdout.read_to_string(&mut rest).unwrap();
    let report: Value = serde_json::from_str(rest.lines().last().unwrap()).unwrap();
    assert_eq!(report["broken"]["epoch-monotonic"], 1);
    assert_eq!(child.wait().unwrap().code(), Some(1));
}

#[test]
fn a_worker_that_retakes_its_expired_lease_fits_the_design() {
    let folder = folder();
    let log = "event=lease-granted resource=r worker=A epoch=1 granted_at_ns=1 expires_at_ns=11\n\
               event=lease-granted resource=r worker=A epoch=2 granted_at_ns=12 expires_at_ns=22\n";
    fs::write(folder.path().join("log"), log).unwrap();
    fs::write(folder.path().join("ours.toml"), "authority.reacquire = 'refused'").unwrap();
    let audit = ["audit", "log", "--design", "ours.toml", "--against-model", "--json"];
    assert_eq!(json(&holdover(folder.path(), &audit))["verdict"], "holds");
}

#[test]
fn the_plan_of_a_cargo_test_gets_its_command() {
    let folder = folder();
    let plan = holdover::search::quiet(Value::Null);
    let saved = holdover::plan::SavedPlan::new("shop", "", plan, "paid", "", [0; 32]);
    for (provenance, command) in
        [("", "cargo test TEST"), ("test = 'cargo test -p shop'", "cargo test -p shop")]
    {
        let text_of_plan = saved
            .to_toml()
            .replace("[expected]", &format!("[provenance]\n{provenance}\n[expected]"));
        std::fs::write(folder.path().join("plan.toml"), text_of_plan).unwrap();
        let output = holdover(folder.path(), &["replay", "plan.toml", "--receipts", "out"]);
        let error = text(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{error}");
        assert!(
            error.contains("HOLDOVER_REPLAY=/") && error.contains(&format!("/plan.toml {command}")),
            "{error}"
        );
    }
}
