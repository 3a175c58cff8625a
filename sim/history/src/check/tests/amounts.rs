//! The amounts that one job loses or doubles beside another job's declared failure.

use std::sync::Arc;

use super::{Literal, final_verdict};
use crate::History;
use crate::testing::Link::Works;
use crate::testing::{Script, run};

const CLAIM: &str = "UPDATE jobs SET state WHERE queued |";

/// Queues one job for each request, and lets a worker do the `work` of each.
fn queue(script: &mut Script, requests: &[String], work: impl Fn(&mut Script, usize)) {
    for (job, request) in requests.iter().enumerate() {
        let mut parts = request.split("; ");
        script.request(parts.next().unwrap(), Works, |script| {
            parts.for_each(|statement| script.sql("web", statement, 1));
            script.sql("web", &format!("INSERT jobs | id={}", job + 1), 1);
            ""
        });
    }
    for job in 0..requests.len() {
        script.sql("worker", CLAIM, 1);
        script.returns(&format!("id={}", job + 1));
        work(script, job);
        script.sql("worker", &format!("DELETE jobs | id={}", job + 1), 1);
    }
    for _ in 0..6 {
        script.wait(30);
        script.sql("worker", CLAIM, 0);
    }
}

fn judge(usual: &Arc<History>, own: &Arc<History>) -> String {
    final_verdict(&Literal::new(usual, &[own]).with_reference(
        |reference| matches!(reference, crate::check::Reference::Until { .. }),
        None,
    ))
}

/// A tip's job adds to a prepared account this often, and a check's job then sets the account's state.
fn checked_account(tip_count: usize, state: &str) -> Arc<History> {
    let requests = [r#"POST /tips {"cents":30}"#, "POST /checks"].map(String::from);
    let account = format!("accounts: id state cents, 7 {state} {}", 30 * tip_count);
    let history = run(&["jobs: id state", &account], |script| {
        queue(script, &requests, |script, job| {
            if job == 1 {
                return script.sql(
                    "worker",
                    &format!("UPDATE accounts SET state | {state} id=7"),
                    1,
                );
            }
            for _ in 0..tip_count {
                script.sql("worker", "UPDATE accounts SET cents | 30 id=7", 1);
            }
        });
    });
    history.into()
}

#[test]
fn a_declared_state_covers_no_column_that_another_request_sets() {
    let with = |count| judge(&checked_account(1, "valid"), &checked_account(count, "declined"));
    assert_eq!([1, 0, 2].map(with), ["", "review", "review"]);
}

/// An order whose job adds this often to the order's own total, and ends in a state.
fn own_total(count: usize, state: &str) -> Arc<History> {
    let order = format!("orders: id state cents, 7 {state} {}", 30 * count);
    let history = run(&["jobs: id state", &order], |script| {
        queue(
            script,
            &[r#"POST /orders {"cents":30}; INSERT orders | id=7"#.into()],
            |script, _| {
                for _ in 0..count {
                    script.sql("worker", "UPDATE orders SET cents | 30 id=7", 1);
                }
                script.sql("worker", &format!("UPDATE orders SET state | {state} id=7"), 1);
            },
        );
    });
    history.into()
}

#[test]
fn a_declared_state_covers_its_own_missing_amount_but_not_a_doubled_one() {
    let with = |count| judge(&own_total(1, "paid"), &own_total(count, "declined"));
    assert_eq!([0, 1, 2, 3].map(with), ["", "", "review", "review"]);
}
