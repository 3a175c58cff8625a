//! Whose missing work a declared state covers.

use std::sync::Arc;

use super::{Literal, final_verdict as judge};
use crate::History;
use crate::check::Reference;
use crate::testing::Link::Works;
use crate::testing::run;

/// A step that starts with `POST` is a request, with its handler's statements after `;`. One that starts with `/` is a
/// call of the worker, and any other is its statement.
fn history(tables: &[&str], steps: &[&str]) -> Arc<History> {
    Arc::new(run(tables, |script| {
        for step in steps {
            if step.starts_with("POST") {
                let mut parts = step.split("; ");
                script.request(parts.next().unwrap(), Works, |script| {
                    parts.for_each(|statement| script.sql("web", statement, 1));
                    ""
                });
            } else if step.starts_with('/') {
                script.call("worker", &format!("POST {step}"), Works);
            } else {
                script.sql("worker", step, 1);
            }
        }
    }))
}

const ORDERS: [&str; 2] =
    ["POST /orders mug; INSERT orders | id=1", "POST /orders cup; INSERT orders | id=2"];

fn set(id: u32, state: &str) -> String {
    format!("UPDATE orders SET state | {state} id={id}")
}

#[test]
fn a_state_covers_a_row_of_another_table_only_if_its_request_makes_that() {
    let export = "INSERT exports | id=1 built";
    for state in ["review", "declined"] {
        for (request, expected) in [(None, ""), (Some("POST /exports"), "review")] {
            let side = |state: &str, has_export: bool| {
                let export = if has_export { format!("; {export}") } else { String::new() };
                let order = format!("{}; {}", ORDERS[0], set(1, state));
                let steps = match request {
                    Some(request) => vec![order, format!("{request}{export}")],
                    None => vec![format!("{order}{export}"), "POST /pings".into()],
                };
                let tables = [
                    format!("orders: id state, 1 {state}"),
                    format!("exports: id state{}", if has_export { ", 1 built" } else { "" }),
                ];
                history(
                    &[&tables[0], &tables[1]],
                    &steps.iter().map(String::as_str).collect::<Vec<_>>(),
                )
            };
            let run = Literal::new(&side("paid", true), &[&side(state, false)]);
            assert_eq!(judge(&run), expected, "{request:?}");
        }
    }
}

#[test]
fn a_waiting_order_covers_only_its_own_receipts() {
    let side = |state: &str, receipts: &[u32], is_record: bool| {
        let mut table = "receipts: order_id amount".to_owned();
        let mut steps = ORDERS.map(String::from).to_vec();
        for (id, state) in [(1, state), (2, "paid")] {
            steps.extend([format!(r#"/charges {{"order":{id}}}"#), set(id, state)]);
            if receipts.contains(&id) {
                table.extend([format!(", {id} 500")]);
                steps.insert(
                    steps.len() - usize::from(is_record),
                    format!("INSERT receipts | order_id={id} 500"),
                );
            }
        }
        let steps: Vec<_> = steps.iter().map(String::as_str).collect();
        history(&[&format!("orders: id state, 1 {state}, 2 paid"), &table], &steps)
    };
    for is_record in [true, false] {
        let usual = side("paid", &[1, 2], is_record);
        let with = |receipts| judge(&Literal::new(&usual, &[&side("review", receipts, is_record)]));
        assert_eq!(with(&[]), "review");
        assert_eq!(with(&[2]), "");
    }
}

#[test]
fn a_reference_without_the_failed_request_settles_an_effect_without_an_id() {
    let alert = "/reports {}";
    let paid = set(1, "paid");
    let usual = history(
        &["orders: id state, 1 paid, 2 paid"],
        &[ORDERS[0], ORDERS[1], &paid, alert, &set(2, "paid")],
    );
    let own = history(
        &["orders: id state, 1 paid, 2 declined"],
        &[ORDERS[0], ORDERS[1], &paid, &set(2, "declined")],
    );
    let is_experiment = |reference: Reference<'_>| matches!(reference, Reference::Until { .. });
    for (steps, expected) in [
        (Some(&[ORDERS[0], &paid][..]), ""),
        (Some(&[ORDERS[0], &paid, alert]), "review"),
        (None, "review"),
    ] {
        let without = steps.map(|steps| history(&["orders: id state, 1 paid"], steps));
        let run = Literal::new(&usual, &[&own]).with_reference(is_experiment, without.as_ref());
        assert_eq!(judge(&run), expected, "{steps:?}");
    }
}

#[test]
fn a_second_row_for_one_order_does_not_stand_for_that_of_a_failed_one() {
    let side = |state: &str, [first, second]: [&str; 2]| {
        let add = |row: &str| format!("INSERT parcels | order_id={row}");
        let tables = [
            format!("orders: id state, 1 {state}, 2 paid"),
            format!("parcels: order_id kilos, {first}, {second}"),
        ];
        history(
            &[&tables[0], &tables[1]],
            &[ORDERS[0], ORDERS[1], &set(1, state), &add(first), &add(second), &set(2, "paid")],
        )
    };
    let run = Literal::new(&side("paid", ["1 20", "2 30"]), &[&side("declined", ["2 30"; 2])]);
    assert_eq!(judge(&run), "fails: same-data");
}

#[test]
fn a_write_that_no_reference_makes_needs_review() {
    let request = "POST /orders ord-701; INSERT orders | ref=ord-701";
    let orders = "orders: ref, ord-701";
    for (step, receipts) in [
        (r#"/charges {"order":"ord-701"}"#, "receipts: ref cents"),
        ("INSERT receipts | ref=ord-701 500", "receipts: ref cents, ord-701 500"),
    ] {
        let usual = history(&[orders, receipts], &[request, step]);
        for (last, expected) in [
            (r#"/alerts {"order":"ord-701"}"#, "review"),
            (r#"/alerts {"text":"reconnected"}"#, "review"),
            ("DELETE workers WHERE stale", "review"),
        ] {
            let own = history(&[orders, "receipts: ref cents"], &[request, last]);
            assert_eq!(judge(&Literal::new(&usual, &[&own])), expected, "{last} for {step}");
        }
    }
}

#[test]
fn a_failed_row_shows_whose_job_a_reaper_has_ended() {
    let usual = history(
        &["orders: id state, 1 paid"],
        &[ORDERS[0], r#"/charges {"order":1}"#, &set(1, "paid")],
    );
    let own = history(
        &["orders: id state, 1 declined"],
        &[ORDERS[0], "UPDATE orders SET state WHERE stale | declined"],
    );
    assert_eq!(judge(&Literal::new(&usual, &[&own])), "");
}
