//! Tables whose rows depend on the order of racing clients.

use std::sync::Arc;

use super::{Literal, final_verdict, verdict};
use crate::check::{Driver, Reference, Setup, Stage};
use crate::testing::Link::Works;
use crate::testing::run;
use crate::{Baseline, History};

const CLIENTS: [&str; 3] = ["ann", "bob", "cyd"];

/// Each client sends one request, which inserts its rows of the first table. A worker finishes those that are `done`.
fn ending_with(tables: &str) -> Arc<History> {
    let tables: Vec<_> = tables.split("; ").collect();
    let rows = || tables[0].split(", ").skip(1);
    let history = run(&tables, |script| {
        for client in CLIENTS {
            script.request(&format!("POST /jobs {client} cart search"), Works, |script| {
                for _ in rows().filter(|row| row.contains(client)) {
                    script.sql("web", &format!("INSERT jobs owner state | {client} queued"), 1);
                }
                ""
            });
        }
        for _ in rows().filter(|row| row.contains("done")) {
            script.sql("worker", "UPDATE jobs SET state revision | done", 1);
        }
    });
    history.into()
}

/// The columns of `jobs`, and its rows in two fault-free runs.
struct Jobs(&'static str, [&'static str; 2]);

impl Jobs {
    fn history(&self, rows: &str) -> Arc<History> {
        ending_with(&format!("jobs: {}, {rows}", self.0))
    }

    fn runs(&self) -> Vec<Arc<History>> {
        self.1.map(|rows| self.history(rows)).into()
    }

    fn literal(&self, rows: &str) -> Literal {
        let own = self.history(rows);
        Literal { baseline: Baseline::learn(self.runs()).into(), ..Literal::new(&own, &[&own]) }
    }

    fn judge(&self, rows: &str) -> String {
        judge(&self.literal(rows))
    }

    /// Its movable columns, and whether rows are left out.
    fn omissions(&self) -> (String, bool) {
        let baseline = Baseline::learn(self.runs());
        let table = &baseline.runs[0].tables.as_ref().unwrap()[0];
        (baseline.movable_columns(table).join(" "), baseline.omits_rows(table))
    }
}

fn judge(run: &Literal) -> String {
    verdict(&mut Driver::new(Setup { has_stores: true, ..Setup::default() }), Stage::Work, run)
}

/// Cyd is last in both runs, so `route` seems to decide on `revision`.
const QUEUE: Jobs = Jobs(
    "id revision route owner state",
    [
        "1 1 cart ann done, 2 2 cart bob done, 3 3 search cyd done",
        "1 1 cart bob done, 2 2 cart ann done, 3 3 search cyd done",
    ],
);

/// Ann has a row only if she comes before Bob.
const AUCTION: Jobs =
    Jobs("id owner amount", ["1 ann 10, 2 bob 20, 3 cyd 30", "1 bob 20, 2 cyd 30"]);

#[test]
fn every_order_passes_although_the_references_show_two() {
    for [ann, bob, cyd] in [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]] {
        let rows = format!("1 {cyd} search cyd done, 2 {ann} cart ann done, 3 {bob} cart bob done");
        assert_eq!(QUEUE.judge(&rows), "", "{rows}");
    }
}

#[test]
fn a_job_that_stops_fails_in_any_order() {
    for rows in [
        "1 1 cart ann done, 2 2 cart bob done, 3 NULL search cyd queued",
        "1 NULL cart ann queued, 2 2 cart bob done, 3 1 search cyd done",
    ] {
        assert_eq!(QUEUE.judge(rows), "fails: work-finishes", "{rows}");
    }
}

#[test]
fn a_doubled_row_fails() {
    let rows = "1 1 cart bob done, 2 2 cart ann done, 3 3 search cyd done, 4 2 cart ann done";
    assert_eq!(QUEUE.judge(rows), "fails: same-data");
}

#[test]
fn two_clients_may_not_get_one_number() {
    let rows = "1 1 cart bob done, 2 1 cart ann done, 3 2 search cyd done";
    assert_eq!(QUEUE.judge(rows), "asks: same-data");
}

#[test]
fn the_other_columns_stay_together() {
    let rows = "1 1 cart bob done, 2 2 search ann done, 3 3 cart cyd done";
    assert_eq!(QUEUE.judge(rows), "asks: same-data");
}

#[test]
fn any_client_may_win_but_only_one() {
    let seat = Jobs(
        "result seat owner",
        ["won 7 ann, lost NULL bob, lost NULL cyd", "lost NULL ann, won 7 bob, lost NULL cyd"],
    );
    assert_eq!(seat.judge("lost NULL ann, lost NULL bob, won 7 cyd"), "");
    assert_eq!(seat.judge("lost NULL ann, won 7 bob, won 7 cyd"), "asks: same-data");
}

#[test]
fn a_gap_is_right_if_a_serial_column_has_it_too() {
    let jobs =
        Jobs("owner revision", ["ann 1, bob 2; edge: id, 1, 2", "ann 2, bob 1; edge: id, 1, 2"]);
    assert_eq!(jobs.judge("ann 3, bob 1; edge: id, 1, 3"), "");
    assert_eq!(jobs.judge("ann 3, bob 1; edge: id, 1, 2"), "asks: same-data");
}

#[test]
fn a_link_is_compared_without_the_movable_columns() {
    let jobs = Jobs(
        "id owner revision",
        [
            "1 ann 1, 2 bob 2; items: job_id name, 1 mug, 2 hat",
            "1 bob 1, 2 ann 2; items: job_id name, 2 mug, 1 hat",
        ],
    );
    assert_eq!(jobs.judge("1 ann 2, 2 bob 1; items: job_id name, 1 mug, 2 hat"), "");
    assert_eq!(jobs.judge("1 ann 2, 2 bob 1; items: job_id name, 2 mug, 1 hat"), "asks: same-data");
}

#[test]
fn the_rows_that_all_references_have_are_compared() {
    for rows in AUCTION.1 {
        assert_eq!(AUCTION.judge(rows), "", "{rows}");
    }
    assert_eq!(AUCTION.judge("1 bob 20, 2 cyd 30, 3 cyd 30"), "fails: same-data");
    assert_eq!(AUCTION.judge("1 bob 20, 2 cyd 60"), "asks: same-data");
}

#[test]
fn a_row_that_an_unseen_order_may_lack_needs_review_unless_time_removes_it() {
    assert_eq!(final_verdict(&AUCTION.literal("1 cyd 30")), "review");
    let is_prolonged = |reference: Reference<'_>| matches!(reference, Reference::Prolonged);
    let expired = AUCTION.history("1 cyd 30");
    assert_eq!(
        final_verdict(&AUCTION.literal("1 cyd 30").with_reference(is_prolonged, Some(&expired))),
        ""
    );
}

#[test]
fn a_log_whose_entries_repeat_is_left_out() {
    let polls = Jobs("id owner", ["1 ann, 2 ann, 3 bob", "1 ann, 2 bob"]);
    assert!(Baseline::learn(polls.runs()).layout.fixed_tables().next().is_none());
}

#[test]
fn what_is_left_out_is_named() {
    assert_eq!(QUEUE.omissions(), ("revision".into(), false));
    assert_eq!(AUCTION.omissions(), (String::new(), true));
}
