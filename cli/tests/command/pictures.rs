//! `--html`, `--perfetto`, `--trace`, `--against` and `--graph`: exports of runs and counterexamples.

use std::fs;
use std::path::Path;

use holdover_harness::trace::{Clock, Fate, Trace};
use serde_json::Value;

use super::{folder, holdover, is_refused, text};

/// The ledger freezes, and the worker's write lands after its lease has ended.
const SAVED: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../seeds/highest-seen-no-stale-effect-11.toml");

fn read(folder: &Path, file: &str) -> String {
    fs::read_to_string(folder.join(file)).unwrap()
}

#[test]
fn a_replay_exports_html_perfetto_and_json() {
    let folder = folder();
    let files = ["--html", "run.html", "--perfetto", "run.perfetto.json", "--trace", "run.json"];
    let output = holdover(folder.path(), &[&["replay", SAVED], &files[..]].concat());
    assert_eq!(output.status.code(), Some(1), "{}", text(&output.stderr));

    let json = read(folder.path(), "run.json");
    let trace = Trace::from_json("run.json", &json).unwrap();
    assert_eq!(trace.to_json(), json, "the trace round-trips");
    let found = trace.found.as_ref().unwrap();
    assert_eq!(found.rule, "no-stale-effect");
    let kinds = found.rests_on.iter().map(|place| trace.events[*place].kind.as_str());
    assert_eq!(kinds.collect::<Vec<_>>(), ["lease-ended", "effect-committed"]);
    assert!(trace.messages.iter().all(|message| message.fate != Fate::Lost));
    let claims = trace.messages.iter().filter(|message| message.label == "claim");
    assert!(claims.clone().count() > 1, "the worker asks the frozen ledger again");
    let operation = &trace.events[found.rests_on[1]].operations[0];
    assert!(claims.clone().all(|claim| claim.operations.contains(operation)));

    let page = read(folder.path(), "run.html");
    assert!(page.starts_with("<!doctype html>") && page.contains("freeze ledger for 1 s"));
    for outside in ["src=", "href=", "@import", "url("] {
        assert!(!page.contains(outside), "{outside}: the page needs nothing else");
    }

    let perfetto: Value = serde_json::from_str(&read(folder.path(), "run.perfetto.json")).unwrap();
    let all = perfetto["traceEvents"].as_array().unwrap();
    let count = |phase: &str| all.iter().filter(|event| event["ph"] == phase).count();
    let arrivals: usize = trace.messages.iter().map(|message| message.arrives.len()).sum();
    assert_eq!((count("s"), count("f")), (arrivals, arrivals), "an arrow for each that arrives");
    assert_eq!((count("b"), count("e")), (1, 1), "the fault");
}

#[test]
fn a_run_is_compared_with_the_nearest_passing_run() {
    let folder = folder();
    let against = ["replay", SAVED, "--html", "pair.html", "--against"];
    holdover(folder.path(), &against);
    let page = read(folder.path(), "pair.html");
    for part in [r#""heading":"Passes without: freeze ledger for 1 s""#, r#""differs":"#] {
        assert!(page.contains(part), "no {part}");
    }
    holdover(folder.path(), &[&against[..], &[SAVED]].concat());
    assert!(!read(folder.path(), "pair.html").contains(r#""differs":"#), "it is the same run");
}

#[test]
fn a_counterexample_is_drawn_by_steps() {
    let folder = folder();
    let check = ["check", "highest-seen", "-v", "--html", "found.html", "--trace", "found.json"];
    let output = holdover(folder.path(), &check);
    assert_eq!(output.status.code(), Some(1));
    assert!(read(folder.path(), "found.html").contains(r#""clock":"steps""#));
    let trace = Trace::from_json("found.json", &read(folder.path(), "found.json")).unwrap();
    assert_eq!(trace.clock, Clock::Steps);
    let steps = text(&output.stdout);
    let steps = steps.split("the shortest counterexample, ").nth(1).unwrap();
    assert_eq!(trace.end.at.to_string(), steps.split(' ').next().unwrap());
    let found = trace.found.unwrap();
    let last = &trace.events[*found.rests_on.last().unwrap()];
    assert_eq!(last.kind, "effect-committed");
}

/// The text nodes of an SVG file. Checks that its elements nest correctly.
fn texts(svg: &str) -> Vec<&str> {
    let mut open = Vec::new();
    let mut texts = Vec::new();
    for piece in svg.split('<').skip(1) {
        let (tag, text) = piece.split_once('>').unwrap();
        let name = tag.split([' ', '/']).find(|name| !name.is_empty()).unwrap();
        if tag.starts_with('/') {
            assert_eq!(open.pop(), Some(name), "{piece}");
        } else if !tag.ends_with('/') {
            open.push(name);
        }
        if tag.starts_with("text") {
            texts.push(text);
        }
    }
    assert!(open.is_empty(), "{open:?}");
    texts
}

#[test]
fn a_graph_shows_all_states_or_those_near_the_counterexample() {
    let folder = folder();
    let graph = ["--graph", "graph.svg"];
    let small = ["check", "chubby-sequencer", "--operations", "1", "--attempts", "1"];
    let output = holdover(folder.path(), &[&small[..], &graph].concat());
    assert_eq!(output.status.code(), Some(0), "{}", text(&output.stderr));
    let svg = read(folder.path(), "graph.svg");
    assert!(texts(&svg).contains(&"terminal state"));

    let output = holdover(
        folder.path(),
        &[&["check", "highest-seen", "-v", "--rule", "no-stale-effect"], &graph[..]].concat(),
    );
    assert_eq!(output.status.code(), Some(1));
    let svg = read(folder.path(), "graph.svg");
    assert!(texts(&svg).contains(&"✕ no-stale-effect"));
    let steps = text(&output.stdout);
    let steps = steps.split("the shortest counterexample, ").nth(1).unwrap();
    let taken = svg.matches("class=\"step taken\"").count();
    assert_eq!(taken.to_string(), steps.split(' ').next().unwrap());

    fs::remove_file(folder.path().join("graph.svg")).unwrap();
    let large = ["check", "chubby-sequencer", "--operations", "1", "--takeovers", "1"];
    let output = holdover(folder.path(), &[&large[..], &graph].concat());
    assert!(text(&output.stderr).contains("--attempts 1"), "{}", text(&output.stderr));
    assert!(!folder.path().join("graph.svg").exists());
}

#[test]
fn a_picture_that_cannot_be_drawn_is_refused() {
    let folder = folder();
    is_refused(folder.path(), &["replay", "--all", "--html", "all.html"], &["--all", "single run"]);
    is_refused(folder.path(), &["replay", SAVED, "--against"], &["--html"]);
}
