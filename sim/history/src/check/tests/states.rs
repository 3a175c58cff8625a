//! Rows that say that their work was given up, and what that covers.

use std::sync::Arc;

use super::{Literal, final_verdict, verdict};
use crate::History;
use crate::check::{DefaultRule, Driver, Moment, Setup, Stage};
use crate::testing::Link::{LosesRequest, Works};
use crate::testing::run;

/// Orders 701 and so on, each with the steps of its worker. A step is a call, or the state that it writes. `!` loses a call.
fn orders(jobs: &[&[&str]]) -> Arc<History> {
    let mut table = "orders: number state".to_owned();
    for (number, steps) in (701..).zip(jobs) {
        let state = steps.iter().rfind(|step| !step.contains('/')).unwrap_or(&"open");
        table.extend([format!(", {number} {state}")]);
    }
    Arc::new(run(&[&table], |script| {
        for number in (701..).take(jobs.len()) {
            script.request(&format!("POST /orders {number}"), Works, |script| {
                script.sql("web", &format!("INSERT orders | {number} open"), 1);
                ""
            });
        }
        for (number, steps) in (701..).zip(jobs) {
            let mut charge = None;
            for step in *steps {
                let link = if step.starts_with('!') { LosesRequest } else { Works };
                let body = match step.trim_start_matches('!') {
                    "/charges" => format!(r#"/charges {{"order":{number},"amount":500}}"#),
                    "/refunds" => format!(r#"/refunds {{"charge":{}}}"#, charge.unwrap_or(0)),
                    path if path.starts_with('/') => format!(r#"{path} {{"order":{number}}}"#),
                    state => {
                        script.sql(
                            "worker",
                            &format!("UPDATE orders SET state | {state} {number}"),
                            1,
                        );
                        continue;
                    }
                };
                charge = script.call("worker", &format!("POST {body}"), link).or(charge);
            }
        }
    }))
}

fn driver() -> Driver {
    let stand_in_rules = DefaultRule::ALL.into();
    Driver::new(Setup { stand_in_rules, has_stores: true, ..Setup::default() })
}

fn judge(usual: &[&[&str]], own: &[&[&str]]) -> String {
    final_verdict(&Literal::new(&orders(usual), &[&orders(own)]))
}

const SHIP: &[&str] = &["/shipments", "shipped"];

#[test]
fn a_state_that_no_reference_has_needs_review_unless_it_is_declared() {
    let ends_in = |state| judge(&[SHIP], &[&["!/shipments", state]]);
    assert_eq!(["retrying", "failed", "ERROR", "dead"].map(ends_in), ["review"; 4]);
    assert_eq!(["declined", "review"].map(ends_in), [""; 2]);
}

#[test]
fn a_declared_state_hides_no_date_of_another_row() {
    let with = |state: &str, until: Option<&str>| {
        let orders = format!("orders: number state, 701 {state}");
        let plans = format!("plans: name until, ann {}", until.unwrap_or("2027-01-15"));
        Arc::new(run(&[&orders, &plans], |script| {
            script.request("POST /orders 701", Works, |script| {
                script.sql("web", &format!("UPDATE orders SET state | {state} 701"), 1);
                ""
            });
            script.request("POST /renewals ann", Works, |script| {
                if let Some(until) = until {
                    script.sql("web", &format!("UPDATE plans SET until | {until} ann"), 1);
                }
                ""
            });
        }))
    };
    let renewed = Some("2028-01-15");
    let judge = |until| {
        final_verdict(&Literal::new(&with("shipped", renewed), &[&with("declined", until)]))
    };
    assert_eq!([renewed, None].map(judge), ["", "review"]);
}

#[test]
fn a_failure_that_is_overwritten_excuses_no_missing_row() {
    let import = |states: &[&str]| {
        let has_document = states == ["fine"];
        let source = format!("sources: number state, 701 {}", states[states.len() - 1]);
        let documents =
            format!("documents: number title{}", if has_document { ", 701 intro" } else { "" });
        Arc::new(run(&[&source, &documents], |script| {
            script.request("POST /sources 701", Works, |script| {
                script.sql("web", "INSERT sources | 701 open", 1);
                ""
            });
            if has_document {
                script.sql("worker", "INSERT documents | 701 intro", 1);
            }
            for state in states {
                script.sql("worker", &format!("UPDATE sources SET state | {state} 701"), 1);
            }
        }))
    };
    let fails = |states| {
        let runs = Literal::new(&import(&["fine"]), &[&import(states)]);
        verdict(&mut driver(), Stage::Work, &runs).contains("fails: work-finishes")
    };
    assert!(!fails(&["failed"]));
    assert!(fails(&["failed", "fine"]));
}

#[test]
fn a_failure_that_is_overwritten_excuses_no_missing_effect() {
    let own = ["!/shipments", "failed", "shipped"];
    assert_eq!(judge(&[SHIP], &[&own]), "fails: work-finishes");
}

#[test]
fn an_error_in_an_ignored_column_is_a_doubt_if_the_row_says_that_the_work_is_done() {
    let ship = |link, state: &str, detail: &str| {
        Arc::new(run(&[&format!("orders: number state, 701 {state}")], |script| {
            script.request("POST /orders 701", Works, |script| {
                script.sql("web", "INSERT orders | 701 open", 1);
                ""
            });
            script.call("worker", r#"POST /shipments {"order":701}"#, link);
            script.sql(
                "worker",
                &format!("UPDATE orders SET state detail | {state} {detail} 701"),
                1,
            );
        }))
    };
    let asks = |state| {
        let own = ship(LosesRequest, state, "unavailable");
        let runs = Literal::new(&ship(Works, "shipped", ""), &[&own]);
        verdict(&mut driver(), Stage::Work, &runs).contains("asks: work-finishes")
    };
    assert!(asks("shipped"));
    assert!(!asks("failed"));
}

#[test]
fn a_state_that_leaves_the_outcome_of_an_effect_open_is_a_doubt() {
    let ends_in = |state| judge(&[SHIP], &[&["/shipments", state]]);
    for state in ["needs_review", "UNKNOWN"] {
        assert_eq!(ends_in(state), "review");
    }
    assert_eq!(
        ["failed", "cancelled", "cancelled_by_operator"].map(ends_in),
        ["fails: effect-recorded"; 3]
    );
}

#[test]
fn a_declared_state_covers_only_its_own_job() {
    let failed = &["!/shipments", "declined"][..];
    assert_eq!(judge(&[SHIP, SHIP], &[failed, SHIP]), "");
    assert_eq!(judge(&[SHIP, SHIP], &[failed, failed]), "");
    for other in [&[][..], &["shipped"], &["!/shipments", "retrying"]] {
        assert_eq!(judge(&[SHIP, SHIP], &[failed, other]), "review", "{other:?}");
    }
}

#[test]
fn no_state_of_failure_excuses_a_charge_without_its_refund() {
    let usual = &["/charges", "charged", "/shipments", "shipped"][..];
    for state in ["cancelled", "failed", "declined"] {
        let kept = ["/charges", "charged", "!/shipments", state];
        assert_eq!(judge(&[usual], &[&kept]), "fails: effect-recorded", "{state}");
        let refunded = ["/charges", "charged", "!/shipments", "/refunds", state];
        assert_eq!(judge(&[usual], &[&refunded]), "review", "{state}");
    }
    assert_eq!(judge(&[usual], &[&["!/charges", "declined"]]), "");
}

#[test]
fn an_effect_without_money_before_a_failure_needs_review() {
    let usual = &["/notices", "notified", "/shipments", "shipped"][..];
    for state in ["failed", "declined"] {
        assert_eq!(judge(&[usual], &[&["/notices", "notified", "!/shipments", state]]), "review");
    }
}

#[test]
fn a_recovery_hides_no_work_that_was_not_looked_for() {
    let after_recovery = |steps: &[&str]| {
        let mut driver = driver();
        let lost = Literal::new(&orders(&[SHIP]), &[&orders(&[&[]])]);
        assert_eq!(verdict(&mut driver, Stage::Work, &lost), "fails: work-finishes");
        let later = Literal::new(&orders(&[SHIP]), &[&orders(&[steps])]);
        assert!(driver.has_recovered(&later));
        driver.check_at(Stage::Work, &later, Moment::Late { from_ns: u64::MAX }).unwrap();
        driver
            .overlooked_failure(&later)
            .and_then(|failure| failure.evidence.table().map(String::from))
    };
    assert_eq!(after_recovery(SHIP), None);
    assert_eq!(after_recovery(&["/shipments"]).as_deref(), Some("orders"));
}
