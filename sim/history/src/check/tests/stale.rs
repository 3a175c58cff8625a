//! An older write that lands last, in each kind of store.

use std::sync::Arc;

use super::records::ending;
use super::{Literal, verdict};
use crate::check::{Driver, Reference, Setup, Stage};
use crate::testing::Link::{LosesRequest, LosesResponse, Works};
use crate::testing::{Script, run};
use crate::{Bound, History};

const FAILS: &str = "fails: same-data";
const ASKS: &str = "asks: same-data";
const ROW: &str = "orders: id state, 7 VALUE, 8 open";
const STORES: [&str; 4] = [
    ROW,
    "order:7=VALUE",
    r#"/data/7.json={"state":"VALUE"}"#,
    r#"GET /orders/7={"state":"VALUE"}"#,
];

/// Each step is a request with a value, or after `=` the write of one. `?` loses a response, and `!` a request.
fn play(steps: &str, request: &str, script: &mut Script) {
    for step in steps.split(' ') {
        let value = step.trim_matches(['=', '?', '!']);
        let request = request.replace("VALUE", value);
        match &step[..1] {
            "=" => script.sql("worker", &format!("UPDATE orders SET state | {value}"), 1),
            "?" => script.request(&request, LosesResponse, |_| ""),
            "!" => script.request(&request, LosesRequest, |_| ""),
            _ => script.request(&request, Works, |_| ""),
        }
    }
}

/// A history whose `store` ends with the value of the last write.
fn updates(store: &str, request: &str, steps: &str) -> Arc<History> {
    let last = steps.rsplit(' ').find_map(|step| step.strip_prefix('=')).unwrap();
    let store = store.replace("VALUE", last);
    let write = |script: &mut Script| play(steps, request, script);
    if store.contains('=') { ending(&store, write) } else { run(&[&store], write).into() }
}

fn order(store: &str, steps: &str) -> Arc<History> {
    updates(store, r#"PUT /orders/7 {"state":"VALUE"}"#, steps)
}

fn judged(run: &Literal) -> String {
    let has_state = run.histories[0].state.is_some();
    let mut driver = Driver::new(Setup { has_state, has_stores: !has_state, ..Setup::default() });
    verdict(&mut driver, if has_state { Stage::State } else { Stage::Work }, run)
}

fn beside_usual(store: &str, own: &Arc<History>) -> Literal {
    Literal::new(&order(store, "paid =paid shipped =shipped"), &[own])
}

#[test]
fn an_older_write_that_lands_last_fails_in_each_store() {
    for store in STORES {
        for (steps, expected) in [
            ("paid shipped =shipped =paid", FAILS),
            ("paid shipped =paid =shipped", ""),
            ("?paid paid =paid shipped =shipped =paid", FAILS),
            ("?paid paid =paid =paid shipped =shipped", ""),
        ] {
            assert_eq!(
                judged(&beside_usual(store, &order(store, steps))),
                expected,
                "{store}: {steps}"
            );
        }
    }
}

/// The first request is answered only at the end.
fn with_late_response(mut run: Arc<History>) -> Arc<History> {
    Arc::get_mut(&mut run).unwrap().operations[0].answered_ns = Some(run.end_ns);
    run
}

#[test]
fn a_request_that_was_abandoned_is_older_but_one_that_overlaps_is_not() {
    for store in STORES {
        let is_least = |reference: Reference<'_>| {
            matches!(reference, Reference::SameRequests { bound: Bound::Least, .. })
        };
        let least = order(store, "!paid shipped =shipped");
        let abandoned = with_late_response(order(store, "?paid shipped =shipped =paid"));
        assert_eq!(
            judged(&beside_usual(store, &abandoned).with_reference(is_least, Some(&least))),
            FAILS,
            "{store}"
        );
        let overlapping = with_late_response(order(store, "paid shipped =shipped =paid"));
        assert_eq!(judged(&beside_usual(store, &overlapping)), ASKS, "{store}");
    }
}

#[test]
fn a_newer_write_that_is_lost_is_unfinished_work() {
    let own = order(ROW, "paid =paid shipped");
    assert_eq!(judged(&beside_usual(ROW, &own)), "fails: work-finishes");
}

#[test]
fn both_requests_must_be_about_the_row_and_its_column() {
    for (store, request, expected) in [
        (ROW, r#"POST /changes {"order":7,"state":VALUE}"#, FAILS),
        (ROW, r#"POST /changes {"order":8,"state":VALUE}"#, ASKS),
        (ROW, r#"POST /changes {"order":7,"seats":VALUE}"#, ASKS),
        ("orders: id state, 7 VALUE", r#"PUT /order {"state":VALUE}"#, FAILS),
    ] {
        let [usual, own] = ["2 =2 3 =3", "2 3 =3 =2"].map(|steps| updates(store, request, steps));
        assert_eq!(judged(&Literal::new(&usual, &[&own])), expected, "{request}");
    }
}

#[test]
fn a_failure_must_not_replace_a_finished_result() {
    for is_row in [true, false] {
        let job = |states: &[&str]| -> Arc<History> {
            let write = |script: &mut Script| {
                script.request("POST /orders 701", Works, |_| "");
                for state in states {
                    if is_row {
                        script.sql(
                            "worker",
                            &format!("UPDATE orders SET state | state={state} id=701"),
                            1,
                        );
                    } else {
                        script.command_at(
                            "worker",
                            "SET order",
                            &format!("SET order:701 {state}"),
                            1,
                        );
                    }
                }
            };
            let last = states.last().unwrap();
            if is_row {
                run(&[&format!("orders: id state, 701 {last}")], write).into()
            } else {
                ending(&format!("order:701={last}"), write)
            }
        };
        let verdict = |states| judged(&Literal::new(&job(&["done"]), &[&job(states)]));
        assert_eq!(verdict(&["done", "failed"][..]), FAILS, "{is_row}");
        assert!(verdict(&["failed"]).starts_with("recorded"), "{is_row}: {}", verdict(&["failed"]));
        assert_eq!(verdict(&["failed", "done"]), "", "{is_row}");
    }
}
