//! Rows that a test removes before the run ends.

use std::sync::Arc;

use super::{Literal, verdict};
use crate::History;
use crate::check::{Driver, Remark, Setup, Stage};
use crate::rules::cleanup;
use crate::testing::Link::Works;
use crate::testing::run;

/// One test for each count, which inserts its credit that often. All but the last `kept` tests remove their rows.
fn tests(counts: &[usize], kept: usize) -> Arc<History> {
    let rows = counts[counts.len() - kept..].iter().sum();
    let table = "credits: member cents".to_owned() + &", ann 500".repeat(rows);
    Arc::new(run(&[&table], |script| {
        for (index, count) in counts.iter().enumerate() {
            script.request("POST /credits ann", Works, |script| {
                (0..*count).for_each(|_| script.sql("web", "INSERT credits | ann 500", 1));
                ""
            });
            if index + kept < counts.len() {
                script.request("POST /reset", Works, |script| {
                    script.sql("web", "DELETE credits | ann", 1);
                    ""
                });
            }
        }
    }))
}

fn driver() -> Driver {
    Driver::new(Setup { has_stores: true, ..Setup::default() })
}

#[test]
fn a_doubled_row_is_judged_before_its_removal() {
    let judge = |rows: usize| {
        let earlier = move || Literal::new(&tests(&[1], 1), &[&tests(&[rows], 1)]);
        let whole = Literal::new(&tests(&[1], 0), &[&tests(&[2], 0)]);
        verdict(&mut driver(), Stage::Work, &Literal { earlier: Some(Box::new(earlier)), ..whole })
    };
    assert_eq!(judge(2), "fails: same-data");
    assert_eq!(judge(1), "", "the second write may have changed nothing");
}

#[test]
fn only_writes_that_differ_cost_a_repetition_and_its_absence_is_named() {
    let is_named = |count| {
        let mut driver = driver();
        let run = Literal::new(&tests(&[1], 0), &[&tests(&[count], 0)]);
        assert_eq!(verdict(&mut driver, Stage::Work, &run), "");
        driver.remarks().any(|remark| matches!(remark, Remark::UnjudgedCleanup { .. }))
    };
    assert_eq!([0, 1, 2].map(is_named), [true, false, true]);
}

#[test]
fn the_run_stops_before_the_clean_up_of_the_test_that_differs() {
    let usual = tests(&[1, 1, 1], 0);
    let baseline = crate::Baseline::learn(vec![Arc::clone(&usual); 2]);
    let run = tests(&[1, 2, 1], 0);
    let stop_ns = cleanup::hiding(&run, [&usual; 2], &baseline).unwrap().time_ns(&run).unwrap();
    let earlier = run.row_writes.iter().filter(|write| write.at_ns < stop_ns);
    let labels: Vec<_> = earlier.map(|write| &write.label[..6]).collect();
    assert_eq!(labels, ["INSERT", "DELETE", "INSERT", "INSERT"]);
}
