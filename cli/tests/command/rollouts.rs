//! `holdover rollout`.

use std::fs;

use serde_json::json;

use super::{folder, holdover, is_refused, json as json_of, text};

const SMALL: [&str; 4] = ["--operations", "1", "--attempts", "1"];
const PUSH_THE_FENCE: [&str; 3] = ["rollout", "chubby-sequencer", "push-before-ready"];

#[test]
fn a_required_order_fails_until_it_is_planned() {
    let folder = folder();
    let run =
        |more: &[&str]| holdover(folder.path(), &[&PUSH_THE_FENCE[..], &SMALL, more].concat());
    let output = run(&["--junit", "cases.xml", "--html", "run.html"]);
    let out = text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{out}");
    for part in [
        "ORDER MATTERS: authority before destination",
        "destination as the first step",
        "restarts with the new design",
        "after destination: ",
        "new claims",
        "1 attempt at most",
    ] {
        assert!(out.contains(part), "no {part:?} in {out}");
    }
    let read = |file| fs::read_to_string(folder.path().join(file)).unwrap();
    assert!(read("cases.xml").contains("<failure"));
    assert!(read("run.html").contains("restarts with the new design"));

    let output =
        run(&["--order", "authority,workers,destination", "--json", "--junit", "cases.xml"]);
    assert_eq!(output.status.code(), Some(0));
    assert!(!read("cases.xml").contains("<failure"));
    let report = json_of(&output);
    assert_eq!([&report["verdict"], &report["answer"]], ["safe", "some-orders"]);
    assert_eq!(report["safe_orders"], json!([["authority", "destination"]]));
    assert_eq!(report["forbidden"][0]["failure"]["invariant"], "every-operation-settles");

    let output = run(&["--order", "destination,authority"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(text(&output.stdout).contains("the planned order is UNSAFE"));
    let output = run(&["--order", "authority"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(text(&output.stderr).contains("must list `destination`"));
}

#[test]
fn equal_broken_and_unreadable_designs_get_a_clear_answer() {
    let folder = folder();
    fs::write(folder.path().join("modest.toml"), "guarantee.expiry = false").unwrap();
    for (old, new, code, part) in [
        ("push-before-ready", "push-before-ready", 0, "nothing to roll out"),
        ("push-before-ready", "modest.toml", 0, "drops or weakens\n  guarantee.expiry = true"),
        ("key-after-effect", "key-after-effect", 1, "the old design is BROKEN"),
        ("key-after-effect", "push-before-ready", 1, "--demand fenced-from=first-write"),
        ("push-before-ready", "key-after-effect", 1, "the new design is BROKEN"),
    ] {
        let output = holdover(folder.path(), &[&["rollout", old, new][..], &SMALL].concat());
        assert_eq!(output.status.code(), Some(code), "{old} -> {new}");
        assert!(text(&output.stdout).contains(part), "{}", text(&output.stdout));
    }
    fs::write(folder.path().join("typo.toml"), "[fenec]").unwrap();
    fs::write(folder.path().join("empty.toml"), "").unwrap();
    for (rest, part) in [
        (&["missing.toml"][..], "missing.toml"),
        (&["typo.toml"], "typo.toml:1"),
        (&["empty.toml"], "empty"),
        (&["co-located-gate"], "data migration"),
        (&["modest.toml", "--order", "worker"], "did you mean \"workers\"?"),
        (&["modest.toml", "--workers", "1"], "at least 2 workers"),
    ] {
        is_refused(folder.path(), &[&["rollout", "push-before-ready"], rest].concat(), &[part]);
    }
}
