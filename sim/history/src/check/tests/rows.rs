//! Which looks and references make a table count.

use std::sync::Arc;

use super::{Literal, has_own_seed, verdict, with_row};
use crate::check::{DefaultRule, Driver, Moment, Reference, Remark, Setup, Stage};
use crate::testing::Link::Works;
use crate::{Baseline, History};

/// One request, whose handler adds 100 this many times.
fn grants(column: &str, count: usize) -> Arc<History> {
    with_row(column, &(100 * count).to_string(), |script| {
        script.request("POST /grants ann", Works, |script| {
            for _ in 0..count {
                script.sql("web", &format!("UPDATE users SET {column} | 100"), 1);
            }
            ""
        });
    })
}

fn doubled(column: &str) -> Literal {
    Literal::new(&grants(column, 1), &[&grants(column, 2)])
}

fn driver() -> Driver {
    Driver::new(Setup { has_stores: true, ..Setup::default() })
}

fn judge(run: &Literal) -> String {
    verdict(&mut driver(), Stage::Work, run)
}

#[test]
fn rows_are_read_once_for_each_look_and_its_confirmation() {
    let run = doubled("credits");
    assert_eq!(judge(&run), "fails: same-data");
    assert_eq!(run.reads.get(), 3);
}

#[test]
fn settings_decide_about_a_guess_and_a_rule() {
    let run = doubled("owner_id");
    assert_eq!(judge(&run), "asks: same-data");
    assert!(run.waits.take().is_empty());
    assert_eq!(judge(&Literal { is_exact: true, ..run }), "fails: same-data");
    assert_eq!(judge(&Literal { disabled: vec![DefaultRule::SameData], ..doubled("credits") }), "");
}

#[test]
fn a_table_that_time_changes_is_left_out_and_named() {
    let is_prolonged = |reference: Reference<'_>| matches!(reference, Reference::Prolonged);
    let run = doubled("credits").with_reference(is_prolonged, Some(&grants("credits", 3)));
    let mut driver = driver();
    assert_eq!(verdict(&mut driver, Stage::Work, &run), "");
    assert!(driver.remarks().any(|remark| matches!(remark, Remark::DriftingTable(_))));
}

#[test]
fn a_part_of_the_workload_may_age_but_only_as_its_reference_does() {
    let is_aged = |reference: Reference<'_>| matches!(reference, Reference::Aged { .. });
    for (aged, expected) in [
        (grants("credits", 2), ""),
        (grants("credits", 3), "fails: same-data"),
        (Arc::default(), "fails: same-data"),
    ] {
        assert_eq!(judge(&doubled("credits").with_reference(is_aged, Some(&aged))), expected);
    }
}

#[test]
fn rows_that_can_no_longer_be_read_are_not_judged() {
    let run = Literal::new(&grants("credits", 1), &[&grants("credits", 2), &Arc::default()]);
    assert_eq!(judge(&run), "unjudged: work-finishes, unjudged: same-data");
}

#[test]
fn after_skipped_time_only_a_late_repetition_counts() {
    let late = |run: &Literal, from_ns| {
        driver().check_at(Stage::Work, run, Moment::Late { from_ns }).unwrap().len()
    };
    let run = doubled("credits");
    assert_eq!((late(&run, u64::MAX), run.reads.get()), (0, 0));
    assert_eq!(late(&run, 0), 1);
    assert_eq!(late(&Literal::new(&grants("credits", 1), &[&grants("credits", 0)]), 0), 0);
}

#[test]
fn a_random_amount_is_compared_with_the_runs_own_seed() {
    let buys = |amount: u32, count, total: u32| {
        with_row("credits", &total.to_string(), |script| {
            script.request(&format!("POST /grants {amount}"), Works, |script| {
                for _ in 0..count {
                    script.sql("web", &format!("UPDATE users SET credits | {amount}"), 1);
                }
                ""
            });
        })
    };
    let after = |count, total| {
        let baseline = Baseline::learn(vec![buys(510, 1, 510), buys(620, 1, 620)]).into();
        let own = buys(730, count, total);
        let run = Literal { baseline, ..Literal::new(&own, &[&own]) };
        judge(&run.with_reference(has_own_seed, Some(&buys(730, 1, 730))))
    };
    assert_eq!(after(2, 1460), "fails: same-data");
    assert_eq!(after(3, 2190), "fails: same-data");
    assert_eq!(after(2, 730), "");
    assert_eq!(after(2, 915), "", "the server may draw a number of its own");
}
