//! `holdover check`, `zoo` and `design`.

use std::fs;

use serde_json::Value;

use super::{ONE_TAKEOVER, folder, holdover, is_refused, json, text};

#[test]
fn a_safe_design_is_safe_within_stated_bounds() {
    let arguments = [&["check", "push-before-ready", "--verbose"][..], &ONE_TAKEOVER].concat();
    let output = holdover(folder().path(), &arguments);
    let out = text(&output.stdout);
    assert_eq!(output.status.code(), Some(0), "{out}");
    for part in [
        "push-before-ready: safe within",
        "1 conditional operation",
        "takeovers 1",
        "exhausted,",
        "states",
    ] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
}

#[test]
fn a_broken_design_comes_with_a_counterexample() {
    let arguments = [&["check", "highest-seen", "-v"][..], &ONE_TAKEOVER].concat();
    let output = holdover(folder().path(), &arguments);
    let out = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{out}");
    for part in [
        "highest-seen: no-stale-effect is broken",
        "shortest counterexample",
        "suspects",
        "EFFECT",
        "=> no-stale-effect:",
    ] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
}

/// Checks a design file within small bounds, and returns the exit code and the report.
fn check_file(design: &str, flags: &[&str]) -> (Option<i32>, String) {
    let folder = folder();
    fs::write(folder.path().join("ours.toml"), design).unwrap();
    let arguments = [&["check", "ours.toml"][..], &ONE_TAKEOVER, flags].concat();
    let output = holdover(folder.path(), &arguments);
    (output.status.code(), text(&output.stdout))
}

#[test]
fn a_counterexample_fits_on_one_screen_in_plain_words() {
    let (code, out) = check_file("fence.enforced-at = 'nowhere'", &[]);
    assert_eq!(code, Some(1), "{out}");
    assert!(out.lines().count() <= 35, "{out}");
    for part in [
        "ours: no-stale-effect is broken",
        "Bounds: up to 2 workers, 1 resource, 1 operation and 2 attempts; 1 of 1 exhausted",
        "Faults, up to 1 in a run: takeovers.",
        "1. agent-1 makes request 1.",
        "The supervisor suspects that worker-A has failed.",
        "APPLIES operation 1 from worker-A at epoch 1",
        "=> no-stale-effect: operation 1 changed the resource",
        "identity.allocated-by = \"ledger\": a request gets",
        "--verbose",
    ] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
    for noise in ["sha256", "op_", "staging/", "approval 1", "fence.advance"] {
        assert!(!out.contains(noise), "{noise:?} in {out}");
    }
}

#[test]
fn distinct_ids_keep_distinct_short_names() {
    let flags = ["--retries", "1", "--unconditional"];
    let (_, out) = check_file("identity.allocated-by = 'per-attempt'", &flags);
    let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
    let twice = "request 1 was claimed as operation 1 and again as operation 2";
    assert!(words.contains(twice), "{out}");
}

#[test]
fn a_brief_safe_verdict_states_its_limits() {
    let design = "fence.check = 'current-epoch'";
    let (code, out) = check_file(design, &["--assume", "ordered-links"]);
    assert_eq!(code, Some(0), "{out}");
    for part in ["links deliver in order", "not exercised", "Not checked: ", "collision-blocks"] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
    assert_eq!(out.matches(" = ").count(), 5, "{out}");

    let (_, out) = check_file(design, &["--rule", "approval-bound", "--rule", "collision-blocks"]);
    for part in ["hold: receipt-binds-intent, approval-bound.", "Not checked: collision-blocks"] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
}

#[test]
fn a_design_whose_code_has_failed_is_never_called_safe() {
    let design = "\u{feff}failures = [\"a job ran\\ntwice\"]\n";
    for flags in [&[][..], &["--verbose"]] {
        let (code, out) = check_file(design, flags);
        assert_eq!(code, Some(1), "{out}");
        assert!(out.starts_with("ours: the code has failed, although"), "{out}");
        assert!(out.contains(r"a job ran\ntwice") && out.contains("delete `failures`"), "{out}");
    }
    let (_, out) = check_file(&format!("{design}fence.enforced-at = 'nowhere'"), &[]);
    assert!(out.starts_with("ours: no-stale-effect") && out.contains("a job ran"), "{out}");
    let (code, out) = check_file("failures = []", &["--json"]);
    assert!(code == Some(0) && out.contains("\"code_failures\": []"), "{out}");
}

#[test]
fn an_open_point_qualifies_a_safe_verdict() {
    let (code, out) = check_file("open-points = ['1 open question']", &[]);
    assert_eq!(code, Some(0), "{out}");
    assert!(out.contains("bounds, but the code has open points\n  * 1 open question"), "{out}");
}

#[test]
fn failures_of_the_code_reach_ci_and_other_commands() {
    let folder = folder();
    fs::write(folder.path().join("ours.toml.new"), "failures = ['a job ran twice']").unwrap();
    let run = |command: &[&str]| holdover(folder.path(), &[command, &ONE_TAKEOVER[..]].concat());
    let output = run(&["check", "ours.toml.new", "--json", "--junit", "cases.xml"]);
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(json(&output)["verdict"], "code-failed");
    assert_eq!(json(&output)["code_failures"][0], "a job ran twice");
    let cases = fs::read_to_string(folder.path().join("cases.xml")).unwrap();
    assert!(cases.contains("<failure") && cases.contains("a job ran twice"), "{cases}");

    let errors = text(&run(&["rollout", "ours.toml.new", "push-before-ready"]).stderr);
    assert_eq!(errors.matches("warning: ours: the code has failed").count(), 1, "{errors}");
}

#[test]
fn json_has_the_documented_fields() {
    let safe = [&["check", "push-before-ready", "--json"][..], &ONE_TAKEOVER].concat();
    let report = json(&holdover(folder().path(), &safe));
    assert_eq!(report["design"], "push-before-ready");
    assert_eq!(report["verdict"], "safe");
    assert_eq!(report["invariant"], Value::Null);
    assert_eq!(report["counterexample"], Value::Null);
    let bound = &report["bounds"][0];
    assert_eq!(bound["exhausted"], true);
    assert_eq!(bound["unique_states"], report["unique_states"]);
    assert!(bound["seconds"].as_f64().unwrap() >= 0.0);
    for key in ["generated_states", "depth", "seconds", "peak_memory_mib"] {
        assert!(report[key].as_f64().unwrap() >= 0.0, "{key}");
    }

    let broken = [&["check", "highest-seen", "--json"][..], &ONE_TAKEOVER].concat();
    let report = json(&holdover(folder().path(), &broken));
    assert_eq!(report["verdict"], "violated");
    assert_eq!(report["invariant"], "no-stale-effect");
    let steps = report["counterexample"].as_array().unwrap();
    assert!(steps.len() > 5);
    for step in steps {
        assert!(
            step["actor"].is_string() && step["action"].is_string() && step["events"].is_array()
        );
    }
}

/// The restore policy is irrelevant unless the bounds allow a restore.
#[test]
fn unexercised_settings_are_listed() {
    let names = |more: &[&str]| {
        let check = [&["check", "push-before-ready", "-v"][..], &ONE_TAKEOVER, more].concat();
        let out = text(&holdover(folder().path(), &check).stdout);
        let report = json(&holdover(folder().path(), &[&check[..], &["--json"]].concat()));
        let names = report["not_exercised"].as_array().unwrap().iter();
        let names: Vec<_> = names.map(|name| name.as_str().unwrap().to_owned()).collect();
        assert!(out.contains("not exercised within these bounds"), "{out}");
        assert!(names.iter().all(|name| out.contains(name)), "{names:?} in {out}");
        names
    };
    let restore = "authority.restore".to_owned();
    assert!(names(&[]).contains(&restore));
    assert!(!names(&["--restores", "1"]).contains(&restore));
    assert!(!names(&[]).contains(&"fence.check".to_owned()));

    // The ledger consults this setting on a retry, but it matters only if an id is reused.
    let mismatch = "identity.on-mismatch".to_owned();
    assert!(names(&["--retries", "1"]).contains(&mismatch));
    assert!(!names(&["--reused-ids", "1"]).contains(&mismatch));
}

#[test]
fn an_incomplete_search_is_not_reported_safe() {
    let arguments = ["check", "push-before-ready", "--takeovers", "1", "--memory-mib", "1"];
    let output = holdover(folder().path(), &arguments);
    let out = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{out}");
    assert!(out.contains("NOT EXHAUSTED") && !out.contains("safe within"), "{out}");
    let output = holdover(folder().path(), &[&arguments[..], &["--json"]].concat());
    assert_eq!(json(&output)["verdict"], "not-exhausted");
}

#[test]
fn more_can_be_demanded_than_a_design_claims() {
    let check = [&["check", "push-before-ready"][..], &ONE_TAKEOVER].concat();
    let demand = [&check[..], &["--demand", "fenced-from=grant"]].concat();
    let output = holdover(folder().path(), &demand);
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stdout));
    let claimed = ["--demand", "fenced-from=first-write", "--demand", "expiry=false"];
    let output = holdover(folder().path(), &[&check[..], &claimed].concat());
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stdout));
}

#[test]
fn disabling_reductions_keeps_the_verdict() {
    let check = [&["check", "push-before-ready", "--json"][..], &ONE_TAKEOVER].concat();
    let reduced = json(&holdover(folder().path(), &check));
    let all = json(&holdover(folder().path(), &[&check[..], &["--no-reduction", "all"]].concat()));
    assert_eq!(reduced["verdict"], all["verdict"]);
    assert!(reduced["unique_states"].as_u64().unwrap() < all["unique_states"].as_u64().unwrap());
}

#[test]
fn wrong_input_is_refused_in_one_line() {
    is_refused(folder().path(), &["check", "perfect"], &["perfect", "push-before-ready"]);
    is_refused(folder().path(), &["check", "no.toml"], &["no.toml"]);
    is_refused(folder().path(), &["check"], &["NAME|FILE"]);
    is_refused(folder().path(), &["check", "highest-seen", "--workers", "0"], &["--workers 0"]);
    is_refused(
        folder().path(),
        &["check", "highest-seen", "--workers", "9", "--operations", "9"],
        &["at most 12"],
    );
    is_refused(
        folder().path(),
        &["check", "highest-seen", "--takeovers", "many"],
        &["--takeovers", "many"],
    );
    is_refused(folder().path(), &["check", "highest-seen", "--threads", "0"], &["--jobs 0"]);
    is_refused(
        folder().path(),
        &["check", "highest-seen", "--memory-mib", "0"],
        &["--memory-mib 0"],
    );
    is_refused(
        folder().path(),
        &["check", "highest-seen", "--demand", "fenced-from=grnat"],
        &["--demand", "did you mean \"grant\"?", "accepted: ready, grant, first-write, never"],
    );
    is_refused(
        folder().path(),
        &["check", "highest-seen", "--demand", "fast"],
        &["--demand", "CLAIM=VALUE"],
    );
    is_refused(
        folder().path(),
        &["check", "highest-seen", "--assume", "luck"],
        &["luck", "ordered-links"],
    );
    is_refused(
        folder().path(),
        &["design", "--explain", "fence.chekc"],
        &["did you mean \"fence.check\"?"],
    );
    is_refused(
        folder().path(),
        &["design", "--explain", "fence"],
        &["fence.enforced-at", "fence.check"],
    );
    is_refused(folder().path(), &["design", "perfect"], &["perfect", "push-before-ready"]);
}

#[test]
fn a_design_file_is_read_strictly_and_named_after_itself() {
    let folder = folder();
    let file = folder.path().join("ours.toml");
    fs::write(&file, "[fence]\ncheck = \"curent-epoch\"\n").unwrap();
    let output = holdover(folder.path(), &["check", "ours.toml"]);
    assert_eq!(output.status.code(), Some(2));
    assert_eq!(
        text(&output.stderr).trim_end(),
        "holdover: ours.toml:2: fence.check: \"curent-epoch\" is not a value; did you mean \
         \"current-epoch\"? accepted: current-epoch, at-least-highest-seen, any-higher"
    );
    fs::write(&file, "[fence]\nenforced-at = \"adapter\"\n").unwrap();
    let arguments = [&["check", "ours.toml"][..], &ONE_TAKEOVER].concat();
    let output = holdover(folder.path(), &arguments);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stdout).starts_with("ours: no-stale-effect is broken"));
}

#[test]
fn a_check_lists_the_safeguards_that_the_file_omits() {
    let folder = folder();
    fs::write(folder.path().join("ours.toml"), "fence.check = 'current-epoch'").unwrap();
    let check = |more: &[&str]| {
        holdover(folder.path(), &[&["check", "ours.toml"][..], &ONE_TAKEOVER, more].concat())
    };
    let report = text(&check(&["--verbose"]).stdout);
    let (_, assumed) = report.split_once("safeguards assumed").unwrap();
    assert!(
        assumed.contains("fence.advance = \"before-ready\"") && !assumed.contains("fence.check")
    );
    let report = json(&check(&["--json"]));
    let assumed = report["assumed_safeguards"].as_array().unwrap();
    let value = |name: &str| assumed.iter().find(|entry| entry["setting"] == name)?["to"].as_str();
    assert_eq!((value("fence.advance"), value("fence.check")), (Some("before-ready"), None));
}

#[test]
fn settings_are_listed_and_explained_and_designs_printed() {
    let folder = folder();
    let run = |arguments: &[&str]| {
        let output = holdover(folder.path(), arguments);
        assert_eq!(output.status.code(), Some(0), "{arguments:?}: {}", text(&output.stderr));
        output
    };
    let list = text(&run(&["design"]).stdout);
    for part in [
        "[fence]",
        "in-flight-writes",
        "at-least-highest-seen",
        "`fixed`",
        "[cost]",
        "chubby-sequencer",
    ] {
        assert!(list.contains(part), "no {part:?} in {list}");
    }
    let explained = text(&run(&["design", "--explain", "check"]).stdout);
    for part in
        ["fence.check", "current-epoch", "(default)", "in practice", "costs 2: ", "Kleppmann"]
    {
        assert!(explained.contains(part), "no {part:?} in {explained}");
    }
    let explained = json(&run(&["design", "--explain", "fence.check", "--json"]));
    assert_eq!(explained["values"][0]["name"], "current-epoch");
    assert_eq!(explained["to_change"]["cost"], 2);
    assert!(explained["to_change"]["reason"].as_str().unwrap().contains("comparison"));
    assert!(json(&run(&["design", "--json"])).as_array().unwrap().len() > 30);
    assert_eq!(
        json(&run(&["design", "highest-seen", "--json"]))["fence"]["advance"],
        "on-first-write"
    );

    // The output is itself a valid design file.
    let printed = text(&run(&["design", "highest-seen"]).stdout);
    fs::write(folder.path().join("printed.toml"), &printed).unwrap();
    assert_eq!(printed, text(&run(&["design", "printed.toml"]).stdout));
}

#[test]
fn a_counterexample_is_replayed_in_the_world() {
    let folder = folder();
    let bounds = ONE_TAKEOVER;
    let check = ["check", "highest-seen", "--replay-in-world", "--save", "kept"];
    let output = holdover(folder.path(), &[&check[..], &bounds].concat());
    let out = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{out}");
    for part in ["reproduced in simulation: no-stale-effect (plans", "fault: ", "BROKEN"] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
    let command = out.lines().find_map(|line| line.strip_prefix("replay with: holdover ")).unwrap();
    let replay = holdover(folder.path(), &command.split(' ').collect::<Vec<_>>());
    assert!(text(&replay.stdout).contains("same digest, same verdict"));

    let check = ["check", "highest-seen", "--replay-in-world", "--json"];
    let report = json(&holdover(folder.path(), &[&check[..], &bounds].concat()));
    assert_eq!(report["world"]["shown"], true);
    assert!(report["world"]["tried"].as_u64().unwrap() >= 1);
    assert!(report["world"]["plan"]["faults"].is_array());

    let check = ["check", "invented-epoch", "--operations", "1", "--invented-epochs", "1"];
    let output = holdover(folder.path(), &[&check[..], &["--replay-in-world"]].concat());
    let out = text(&output.stdout);
    assert!(out.contains("not reproduced in simulation: plans derived from"), "{out}");
    is_refused(folder.path(), &["check", "highest-seen", "--save", "kept"], &["--replay-in-world"]);
}

#[test]
fn each_rule_has_a_verdict_and_the_harm_comes_first() {
    let check = |more: &[&str]| {
        let check = ["check", "key-after-effect", "--unconditional", "--attempts", "1"];
        holdover(folder().path(), &[&check[..], &ONE_TAKEOVER, more].concat())
    };
    let output = check(&["--retries", "1", "--rule", "claim-before-dispatch", "--verbose"]);
    let out = text(&output.stdout);
    assert!(
        out.starts_with("key-after-effect: at-most-one-effect is broken, and 1 other"),
        "{out}"
    );
    assert!(out.contains("for the harm, see at-most-one-effect"), "{out}");
    assert!(text(&output.stderr).contains("claim-before-dispatch is broken in 10 steps"));
    let out = text(&check(&[]).stdout);
    assert!(out.contains("no harm found: at-most-one-effect holds"), "{out}");

    let output = check(&["--rule", "no-stale-effect", "--json"]);
    assert_eq!(output.status.code(), Some(0));
    let rules = &json(&output)["rules"];
    assert_eq!([&rules[0]["rule"], &rules[0]["status"]], ["no-stale-effect", "holds"]);
    assert_eq!([&rules[1]["status"], &rules[1]["reason"]], ["not-checked", "not selected"]);
    let output = check(&["--rule", "no-lost-update"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stdout).contains("NOT CHECKED"));

    for (rule, hint) in [("no-stale-efect", "did you mean"), ("no-stale-effect", "--demand")] {
        is_refused(folder().path(), &["check", "stripe-client-key", "--rule", rule], &[hint]);
    }
}

#[test]
fn a_template_is_a_commented_design_file() {
    let folder = folder();
    let names = text(&holdover(folder.path(), &["design", "--template"]).stdout);
    assert_eq!(names.lines().count(), 5);
    for name in names.lines() {
        let template = holdover(folder.path(), &["design", "--template", name]).stdout;
        assert!(template.starts_with(b"# "));
        fs::write(folder.path().join("ours.toml"), template).unwrap();
        let output =
            holdover(folder.path(), &[&["check", "ours.toml"][..], &ONE_TAKEOVER].concat());
        assert!(text(&output.stdout).starts_with(&format!("{name}: safe within")));
    }
    is_refused(folder.path(), &["design", "--template", "redis"], &["--template", "redis-lock"]);
}

/// `--memory-mib` limits the same estimate, so an error in it lets a search exhaust the machine.
#[cfg(target_os = "linux")]
#[test]
fn the_reported_memory_is_close_to_the_resident_memory() {
    require_python!();
    let measure = "import resource, subprocess, sys\n\
        subprocess.run(sys.argv[1:], check=True)\n\
        print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / 1024, file=sys.stderr)";
    let output = std::process::Command::new("python3")
        .args(["-c", measure, env!("CARGO_BIN_EXE_holdover"), "check", "push-before-ready"])
        .args(["--operations", "3", "--takeovers", "1", "--jobs", "1", "--json"])
        .output()
        .unwrap();
    let reported_mib = json(&output)["peak_memory_mib"].as_f64().unwrap();
    let resident_mib: f64 = text(&output.stderr).lines().last().unwrap().parse().unwrap();
    let ratio = resident_mib / reported_mib;
    assert!((0.5..2.0).contains(&ratio), "{reported_mib} MiB reported, {resident_mib} resident");
}
