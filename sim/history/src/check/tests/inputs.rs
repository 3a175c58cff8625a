//! A job that is done again, and stores another answer than in the reference.

use std::sync::Arc;

use super::records::record;
use super::{Literal, verdict};
use crate::History;
use crate::check::{Driver, Setup, Stage};
use crate::state::State;
use crate::testing::Link::Works;
use crate::testing::{Script, run};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Store {
    Rows,
    Keys,
    Files,
    Reads,
}

/// A worker gets these answers about a photo, and stores `result`. Another file is always `infected`.
fn scan(
    store: Store,
    answers: &[&'static str],
    result: &str,
    prepare: fn(&mut Script),
) -> Arc<History> {
    let table = format!("scans: ref result, virus infected, photo {result}");
    let tables = if store == Store::Rows { vec![table.as_str()] } else { Vec::new() };
    let mut run = run(&tables, |script| {
        prepare(script);
        for (file, answers, result) in
            [("virus", &["infected"][..], "infected"), ("photo", answers, result)]
        {
            script.request(&format!(r#"POST /files {{"ref":"{file}"}}"#), Works, |_| "");
            for answer in answers {
                script.request_between(["worker", "scanner"], &format!("GET /{file}"), |_| answer);
            }
            if store == Store::Rows {
                script.sql("worker", &format!("UPDATE scans SET result | {result} ref={file}"), 1);
            }
        }
    });
    let stored = match store {
        Store::Rows => "shop=1".into(),
        Store::Keys => format!("scan:photo={result}"),
        Store::Files => format!("/data/photo.txt={result}"),
        Store::Reads => format!(r#"GET /scans={{"photo":"{result}"}}"#),
    };
    run.state = Some(State::new(vec![record(&stored)], 1_767_225_600, &[]));
    run.into()
}

fn assert_verdict(
    answers: &[&'static str],
    result: &str,
    prepare: fn(&mut Script),
    expected: &str,
) {
    for store in [Store::Rows, Store::Keys, Store::Files, Store::Reads] {
        let verdict = verdict_in(store, answers, result, prepare);
        let verdict = verdict.replace("recorded", "asks");
        assert!(verdict.starts_with(expected), "{result} of {answers:?} in {store:?}: {verdict}");
    }
}

/// The reference gets only the first answer, and stores its last value.
fn verdict_in(
    store: Store,
    answers: &[&'static str],
    result: &str,
    prepare: fn(&mut Script),
) -> String {
    let usual_result = answers[0].rsplit('"').nth(1).unwrap_or(answers[0]);
    let usual = scan(store, &answers[..1], usual_result, prepare);
    let run = Literal::new(&usual, &[&scan(store, answers, result, prepare)]);
    let mut driver = Driver::new(Setup { has_stores: true, has_state: true, ..Setup::default() });
    let stage = if store == Store::Rows { Stage::Work } else { Stage::State };
    verdict(&mut driver, stage, &run)
}

#[test]
fn the_new_answer_of_a_source_raises_a_doubt() {
    assert_verdict(&["clean", "infected"], "infected", |_| {}, "asks");
    assert_verdict(&["clean", "suspect"], "suspect", |_| {}, "asks");
    assert_verdict(&["1.25", "1.31"], "1.31", |_| {}, "asks");
    let flagged = [r#"{"infected":false,"is":"clean"}"#, r#"{"infected":true,"is":"infected"}"#];
    assert_verdict(&flagged, "infected", |_| {}, "asks");
}

#[test]
fn the_answer_to_another_request_fails() {
    assert_verdict(&["clean", "clean"], "infected", |_| {}, "fails");
    assert_verdict(&["clean", "suspect"], "infected", |_| {}, "fails");
}

#[test]
fn a_doubled_word_beside_a_new_answer_fails() {
    assert_verdict(&["clean;paid", "infected;paid"], "infected;paid;paid", |_| {}, "fails");
}

#[test]
fn an_answer_that_work_may_have_changed_fails() {
    let writes =
        |script: &mut Script| script.request_between(["worker", "scanner"], "POST /flags", |_| "");
    let forwards =
        |script: &mut Script| script.request_between(["scanner", "web"], "GET /flags", |_| "");
    assert_verdict(&["clean", "infected"], "infected", writes, "fails");
    assert_verdict(&["clean", "infected"], "infected", forwards, "fails");
}

#[test]
fn an_answer_after_a_restart_fails() {
    assert_verdict(&["clean", "infected"], "infected", |script| script.kill("scanner"), "fails");
}
