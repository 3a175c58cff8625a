//! Whose missing work a failure excuses.

use std::sync::Arc;

use super::{Literal, verdict};
use crate::History;
use crate::check::{DefaultRule, Driver, Reference, Setup, Stage};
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

/// The failure or the doubts.
fn judge(run: &Literal) -> String {
    let stand_in_rules = DefaultRule::ALL.into();
    let mut driver = Driver::new(Setup { stand_in_rules, has_stores: true, ..Setup::default() });
    let all = verdict(&mut driver, Stage::Work, run);
    all.split(", ").filter(|part| !part.starts_with("notes")).collect::<Vec<_>>().join(", ")
}

const ORDERS: [&str; 2] =
    ["POST /orders mug; INSERT orders | id=1", "POST /orders cup; INSERT orders | id=2"];

fn set(id: u32, state: &str) -> String {
    format!("UPDATE orders SET state | {state} id={id}")
}

#[test]
fn a_common_parent_makes_one_job_only_of_rows_that_are_added_together() {
    let together = ["POST /orders; INSERT orders | id=1; INSERT orders | id=2"];
    for state in ["review", "failed"] {
        for (requests, customer, expected) in [
            (&ORDERS[..], 40, "fails: work-finishes"),
            (&together, 40, ""),
            (&together, 41, "fails: work-finishes"),
            (&[], 40, "asks: work-finishes"),
            (&[], 41, "fails: work-finishes"),
        ] {
            let side = |[first, second]: [&str; 2], steps: &[&str]| {
                let table =
                    format!("orders: id customer_id state, 1 40 {first}, 2 {customer} {second}");
                history(&[&table], &[requests, steps].concat())
            };
            let usual = side(["paid"; 2], &[&set(1, "paid"), &set(2, "paid")]);
            let own = side([state, "open"], &[&set(1, state)]);
            assert_eq!(judge(&Literal::new(&usual, &[&own])), expected, "{requests:?} {customer}");
        }
    }
}

#[test]
fn a_state_excuses_a_row_of_another_table_only_if_its_request_has_made_that() {
    for state in ["review", "failed"] {
        for (requests, expected) in [
            (&["POST /orders; INSERT orders | id=1; INSERT exports | id=1"][..], ""),
            (&[ORDERS[0], "POST /exports; INSERT exports | id=1"], "fails: work-finishes"),
        ] {
            let steps = [&set(1, "paid"), "UPDATE exports SET state | built id=1"];
            let usual = history(
                &["orders: id state, 1 paid", "exports: id state, 1 built"],
                &[requests, &steps].concat(),
            );
            let tables = [&format!("orders: id state, 1 {state}"), "exports: id state, 1 queued"];
            let own = history(&tables, &[requests, &[&set(1, state)]].concat());
            assert_eq!(judge(&Literal::new(&usual, &[&own])), expected, "{requests:?}");
        }
    }
}

#[test]
fn a_waiting_order_excuses_only_its_own_receipts() {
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
    for (is_record, expected) in [(true, "fails: effect-recorded"), (false, "fails: work-finishes")]
    {
        let usual = side("paid", &[1, 2], is_record);
        let with = |receipts| judge(&Literal::new(&usual, &[&side("review", receipts, is_record)]));
        assert_eq!(with(&[]), expected);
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
        &["orders: id state, 1 paid, 2 failed"],
        &[ORDERS[0], ORDERS[1], &paid, &set(2, "failed")],
    );
    let is_experiment = |reference: Reference<'_>| matches!(reference, Reference::Until { .. });
    for (steps, expected) in [
        (Some(&[ORDERS[0], &paid][..]), ""),
        (Some(&[ORDERS[0], &paid, alert]), "fails: work-finishes"),
        (None, "asks: work-finishes"),
    ] {
        let without = steps.map(|steps| history(&["orders: id state, 1 paid"], steps));
        let run = Literal::new(&usual, &[&own]).with_reference(is_experiment, without.as_ref());
        assert_eq!(judge(&run), expected, "{steps:?}");
    }
}

#[test]
fn a_failure_excuses_only_its_own_share_of_a_total() {
    let side = |state: &str, count: usize| {
        let mut steps = ORDERS.map(String::from).to_vec();
        for (id, state) in [(2, "paid"), (1, state)] {
            steps.push(set(id, "busy"));
            if count > usize::from(id == 1) {
                steps.push("UPDATE totals SET cents | 30 id=1".into());
            }
            steps.push(set(id, state));
        }
        let tables = [
            format!("orders: id state, 1 {state}, 2 paid"),
            format!("totals: id cents, 1 {}", 30 * count),
        ];
        history(&[&tables[0], &tables[1]], &steps.iter().map(String::as_str).collect::<Vec<_>>())
    };
    let with = |count| judge(&Literal::new(&side("paid", 2), &[&side("failed", count)]));
    assert_eq!([1, 0].map(with), ["", "fails: work-finishes"]);
}

#[test]
fn a_failure_hides_no_amount_that_another_request_has_applied_twice() {
    let side = |state: &str, counts: [usize; 2]| {
        let mut steps = [
            "POST /orders anna 30; INSERT orders | id=1",
            "POST /orders boris 30; INSERT orders | id=2",
        ]
        .map(String::from)
        .to_vec();
        for (id, name, state, count) in
            [(1, "anna", state, counts[0]), (2, "boris", "paid", counts[1])]
        {
            steps.extend(vec![format!("UPDATE users SET cents | 30 name={name}"); count]);
            steps.push(set(id, state));
        }
        let users = format!(
            "users: name cents, anna {}, boris {}",
            100 + 30 * counts[0],
            200 + 30 * counts[1]
        );
        history(
            &[&format!("orders: id state, 1 {state}, 2 paid"), &users],
            &steps.iter().map(String::as_str).collect::<Vec<_>>(),
        )
    };
    let with = |count| judge(&Literal::new(&side("paid", [1, 1]), &[&side("failed", [0, count])]));
    assert_eq!([1, 2].map(with), ["", "fails: same-data"]);
}

#[test]
fn an_amount_in_the_row_of_a_sign_up_must_be_as_without_the_failed_order() {
    let side = |states: &[&str], count: usize| {
        let mut steps = vec!["POST /users; INSERT users | id=1".to_owned()];
        steps.extend(ORDERS[..states.len()].iter().map(ToString::to_string));
        steps.extend(vec!["UPDATE users SET points | id=1".to_owned(); count]);
        let mut orders = "orders: id state".to_owned();
        for (id, state) in (1..).zip(states) {
            steps.push(set(id, state));
            orders.extend([format!(", {id} {state}")]);
        }
        let users = format!("users: id points, 1 {}", 30 * count);
        history(&[&orders, &users], &steps.iter().map(String::as_str).collect::<Vec<_>>())
    };
    let with = |count| {
        let is_experiment = |reference: Reference<'_>| matches!(reference, Reference::Until { .. });
        let run = Literal::new(&side(&["paid"; 2], 2), &[&side(&["paid", "failed"], count)]);
        judge(&run.with_reference(is_experiment, Some(&side(&["paid"], 1))))
    };
    assert_eq!([1, 0, 3].map(with), ["", "fails: work-finishes", "asks: same-data"]);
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
    let run = Literal::new(&side("paid", ["1 20", "2 30"]), &[&side("failed", ["2 30"; 2])]);
    assert_eq!(judge(&run), "fails: same-data");
}

#[test]
fn a_failure_does_not_excuse_another_update_that_restores_a_value() {
    let side = |states: [&str; 3], updates: [bool; 3]| {
        let rows = (1..).zip(states).map(|(id, state)| format!(", {id} {state}"));
        let table = format!("orders: id state{}", rows.collect::<String>());
        Arc::new(run(&[&table], |script| {
            for (place, value) in ["on", "off", "on"].into_iter().enumerate() {
                let id = u32::try_from(place).unwrap() + 1;
                script.request(&format!("POST /orders {id}"), Works, |script| {
                    script.sql("web", &format!("INSERT orders | id={id}"), 1);
                    if updates[place] {
                        script.call("web", &format!(r#"PATCH /lamps/a {{"is":"{value}"}}"#), Works);
                    }
                    script.sql("web", &set(id, states[place]), 1);
                    ""
                });
            }
        }))
    };
    let usual = side(["paid"; 3], [true; 3]);
    let with = |states| judge(&Literal::new(&usual, &[&side(states, [true, true, false])]));
    assert_eq!(with(["paid", "paid", "failed"]), "");
    assert_eq!(with(["failed", "paid", "paid"]), "fails: work-finishes");
}

#[test]
fn the_next_order_may_get_the_invoice_number_of_a_failed_one() {
    let number = |id: u32, text: &str| format!("UPDATE orders SET invoice | {text} id={id}");
    let usual = history(
        &["orders: id item state invoice, 1 mug paid INV-1, 2 cup paid INV-2"],
        &[
            ORDERS[0],
            ORDERS[1],
            &number(1, "INV-1"),
            &set(1, "paid"),
            &number(2, "INV-2"),
            &set(2, "paid"),
        ],
    );
    let without = history(
        &["orders: id item state invoice, 1 cup paid INV-1"],
        &["POST /orders cup; INSERT orders | id=1", &number(1, "INV-1"), &set(1, "paid")],
    );
    let with = |text: &str, without| {
        let own = history(
            &[&format!("orders: id item state invoice, 1 mug failed NULL, 2 cup paid {text}")],
            &[ORDERS[0], ORDERS[1], &set(1, "failed"), &number(2, text), &set(2, "paid")],
        );
        let is_experiment =
            |reference: Reference<'_>| matches!(reference, Reference::Retried { .. });
        let run = Literal::new(&usual, &[&own]).with_reference(is_experiment, without);
        judge(&run)
    };
    assert_eq!(
        ["INV-1", "INV-7"].map(|text| with(text, Some(&without))),
        ["", "fails: work-finishes"]
    );
    assert_eq!(with("INV-1", None), "asks: work-finishes");
}

#[test]
fn a_new_write_without_an_owner_only_raises_a_doubt() {
    let request = "POST /orders ord-701; INSERT orders | ref=ord-701";
    let orders = "orders: ref, ord-701";
    for (step, receipts) in [
        (r#"/charges {"order":"ord-701"}"#, "receipts: ref cents"),
        ("INSERT receipts | ref=ord-701 500", "receipts: ref cents, ord-701 500"),
    ] {
        let usual = history(&[orders, receipts], &[request, step]);
        for (last, expected) in [
            (r#"/alerts {"order":"ord-701"}"#, ""),
            (r#"/alerts {"text":"reconnected"}"#, "asks: work-finishes"),
            ("DELETE workers WHERE stale", "asks: work-finishes"),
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
        &["orders: id state, 1 failed"],
        &[ORDERS[0], "UPDATE orders SET state WHERE stale | failed"],
    );
    assert_eq!(judge(&Literal::new(&usual, &[&own])), "");
}
