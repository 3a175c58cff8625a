//! The references that a race needs, and the reasons for not judging it.

use std::sync::Arc;

use super::{Literal, verdict, with_row};
use crate::History;
use crate::check::{
    DefaultRule, Driver, JobOrder, NotJudged, Race, Reference, Remark, Setup, Stage,
};
use crate::race::{Disorder, JobStart};
use crate::testing::Link::{self, LosesRequest, Works};

const BUYERS: [&str; 2] = ["ann", "bob"];

/// Two purchases that holdover has sent, after which a column has this value. A worker then takes a job.
fn purchases(column: &str, value: &str, second_link: Link) -> Arc<History> {
    let mut run = with_row(column, value, |script| {
        for (buyer, link) in BUYERS.into_iter().zip([Works, second_link]) {
            script.request(&format!("POST /orders {buyer}"), link, |script| {
                script.sql("web", &format!("UPDATE users SET {column} | {buyer}"), 1);
                ""
            });
        }
        for rows in [0, 1, 0, 0, 0, 0, 0, 0] {
            script.wait(30);
            script.sql("worker", "UPDATE jobs SET state = running WHERE queued |", rows);
        }
    });
    for call in &mut Arc::get_mut(&mut run).unwrap().operations {
        if &*call.host.name == "user" {
            call.delivery.packet = None;
        }
    }
    run
}

fn stock(value: &str) -> Arc<History> {
    purchases("stock", value, Works)
}

fn race() -> Race {
    Race {
        requests: BUYERS.map(|buyer| {
            Some(format!("POST /orders HTTP/1.1\r\nContent-Length: 3\r\n\r\n{buyer}").into())
        }),
        span_ns: [0, 1_000_000_000],
        disorder: None,
        job_orders: [None, None],
        store: "db".into(),
    }
}

/// The verdict, or the reason why there is none.
fn judge(race: Race, run: &Literal) -> Result<String, NotJudged> {
    let mut driver = Driver::new(Setup { race: Some(race), ..Setup::default() });
    let verdict = verdict(&mut driver, Stage::Race, run);
    let Some(Remark::UnjudgedRace { reason, .. }) = driver.remarks().next() else {
        return Ok(verdict);
    };
    assert_eq!(verdict, "unjudged: same-data");
    Err(*reason)
}

fn lost_update() -> Literal {
    Literal::new(&stock("80"), &[&stock("90")])
}

fn has_held_first(reference: Reference<'_>) -> bool {
    matches!(reference, Reference::Serial { first: 0, .. })
}

#[test]
fn a_race_must_end_as_one_of_its_orders() {
    assert_eq!(judge(race(), &lost_update()).unwrap(), "fails: same-data");
    let as_other_order = lost_update().with_reference(has_held_first, Some(&stock("90")));
    assert_eq!(judge(race(), &as_other_order).unwrap(), "");
}

#[test]
fn the_second_order_is_needed_only_if_the_first_differs() {
    let serial = Literal::new(&stock("80"), &[&stock("80")]);
    assert_eq!(judge(race(), &serial.with_reference(has_held_first, None)).unwrap(), "");
    assert_eq!(
        judge(race(), &lost_update().with_reference(has_held_first, None)),
        Err(NotJudged::FailedOrder)
    );
}

#[test]
fn a_value_that_depends_on_the_time_is_left_out() {
    let is_shifted =
        |reference: Reference<'_>| matches!(reference, Reference::Serial { shift_ns: 1.., .. });
    assert_eq!(
        judge(race(), &lost_update().with_reference(is_shifted, Some(&stock("81")))).unwrap(),
        ""
    );
}

#[test]
fn settings_and_known_failures_apply_to_a_race() {
    let [usual, own] = ["3", "2"].map(|value| purchases("owner_id", value, Works));
    let run = Literal::new(&usual, &[&own]);
    assert_eq!(judge(race(), &run).unwrap(), "asks: same-data");
    assert_eq!(judge(race(), &Literal { is_exact: true, ..run }).unwrap(), "fails: same-data");
    assert_eq!(judge(race(), &Literal { known: vec!["same-data"], ..lost_update() }).unwrap(), "");
    assert_eq!(
        judge(race(), &Literal { disabled: vec![DefaultRule::SameData], ..lost_update() }).unwrap(),
        ""
    );
}

#[test]
fn a_race_without_rows_or_a_response_is_not_judged() {
    let of = |run| judge(race(), &Literal::new(&stock("80"), &[&run]));
    assert_eq!(of(Arc::default()), Err(NotJudged::UnreadRows));
    assert_eq!(of(purchases("stock", "80", LosesRequest)), Err(NotJudged::Unanswered));
}

#[test]
fn an_order_whose_job_starts_early_is_no_reference() {
    let with = |early_jobs_max| {
        let order = JobOrder { early_ns: 0..u64::MAX, early_jobs_max, start: JobStart::Statement };
        judge(Race { job_orders: [Some(order), None], ..race() }, &lost_update())
    };
    assert_eq!(with(0), Err(NotJudged::JobTaken));
    assert_eq!(with(1).unwrap(), "fails: same-data");
}

#[test]
fn a_webhook_is_compared_only_with_the_tests_order() {
    let late = || Race { disorder: Some(Disorder::Late), ..race() };
    let has_rival_first =
        |reference: Reference<'_>| matches!(reference, Reference::Serial { first: 1, .. });
    let run = lost_update().with_reference(has_rival_first, Some(&stock("90")));
    assert_eq!(judge(race(), &run).unwrap(), "");
    assert!(judge(late(), &run).unwrap().ends_with(": same-data"));
    assert!(late().excuse_own_rule(|first| first == 0).is_none());
}

#[test]
fn a_systems_own_rule_counts_only_if_both_orders_keep_it() {
    assert!(race().excuse_own_rule(|_| true).is_none());
    for broken in [0, 1] {
        assert!(race().excuse_own_rule(|first| first != broken).is_some());
    }
}

#[test]
fn a_race_counts_only_if_the_rival_runs_while_the_write_is_held() {
    const LANDED_NS: u64 = 950_000_000;
    for (statement_ns, expected) in [(LANDED_NS - 1, ""), (LANDED_NS + 1, "unjudged: same-data")] {
        let mut run = stock("80");
        let [_, write, rival, statement, ..] = &mut Arc::get_mut(&mut run).unwrap().operations[..]
        else {
            panic!("too few operations")
        };
        write.delivery.arrived_ns = Some(LANDED_NS);
        statement.at_ns = statement_ns;
        rival.answered_ns = Some(LANDED_NS + 2);
        assert_eq!(judge(race(), &Literal::new(&stock("80"), &[&run])).unwrap(), expected);
    }
}
