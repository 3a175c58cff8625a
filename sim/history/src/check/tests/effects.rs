//! Repeated and missing writes to stand-ins.

use std::sync::Arc;

use holdover_standin::Fate;

use super::{Literal, final_verdict, has_own_seed, stand_in_driver, verdict, with_row};
use crate::History;
use crate::check::{DefaultRule, Driver, Moment, Setup, Stage, Visibility};
use crate::rules::Doubt;
use crate::testing::Link::{self, LosesRequest, LosesResponse, Works};
use crate::testing::{history, run};

/// An order whose handler makes these attempts at its charge, and may then store a state.
fn order(attempts: &[Link], state: Option<&str>) -> Arc<History> {
    with_row("state", state.unwrap_or("new"), |script| {
        script.request("POST /orders mug", Works, |script| {
            for link in attempts {
                script.call("web", r#"POST /charges {"item":"mug"}"#, *link);
            }
            if let Some(state) = state {
                script.sql("web", &format!("UPDATE users SET state | {state} mug"), 1);
            }
            ""
        });
    })
}

fn paid() -> Arc<History> {
    order(&[Works], Some("paid"))
}

fn judge(stage: Stage, run: &Literal) -> String {
    verdict(&mut stand_in_driver(), stage, run)
}

#[test]
fn a_second_charge_fails_even_if_the_runs_seed_has_it_without_faults() {
    let twice = order(&[LosesResponse, Works], Some("paid"));
    let run = Literal::new(&paid(), &[&twice]);
    assert_eq!(judge(Stage::Effects, &run), "fails: effect-once");
    let usual = run.with_reference(has_own_seed, Some(&twice));
    assert_eq!(judge(Stage::Effects, &usual), "fails: effect-once");
    let retried = order(&[LosesRequest, Works], Some("paid"));
    assert_eq!(judge(Stage::Effects, &Literal::new(&paid(), &[&retried])), "");
}

#[test]
fn only_a_rejected_key_is_the_cause_of_a_clients_failure() {
    let cause = |is_rejected| {
        let mut run = history(&[], |script| {
            script.call("web", r#"POST /charges {"item":"mug"}"#, Works);
            script.call("web", r#"POST /charges {"item":"pen"}"#, Works);
        });
        if is_rejected {
            run.writes[1].write.fate = Fate::KeyReused(run.writes[0].write.serial);
        }
        Some(stand_in_driver().root_cause(&Literal::new(&paid(), &[&run.into()]))?.rule)
    };
    assert_eq!(cause(true), Some(DefaultRule::OneIntentPerKey.into()));
    assert_eq!(cause(false), None);
}

#[test]
fn a_missing_charge_fails_unless_it_comes_in_time() {
    let lost = order(&[LosesRequest], None);
    let run = || Literal::new(&paid(), &[&lost]);
    assert_eq!(judge(Stage::Work, &run()), "fails: work-finishes");
    assert_eq!(judge(Stage::Work, &Literal::new(&paid(), &[&lost, &lost, &paid()])), "");
    assert_eq!(judge(Stage::Work, &run().with_reference(has_own_seed, Some(&lost))), "");
    assert_eq!(
        judge(Stage::Work, &run().with_reference(|_| true, None)),
        "unjudged: work-finishes"
    );
    assert_eq!(
        judge(Stage::Work, &Literal { disabled: vec![DefaultRule::WorkFinishes], ..run() }),
        ""
    );
}

#[test]
fn a_recorded_failure_is_examined_again_after_skipped_time() {
    let recorded = Literal::new(&paid(), &[&order(&[LosesRequest], Some("failed"))]);
    let mut driver = stand_in_driver();
    assert_eq!(verdict(&mut driver, Stage::Work, &recorded), "recorded");
    assert!(driver.postponed_failure(&recorded).is_none());
    let silent = Literal::new(&paid(), &[&order(&[LosesRequest], None)]);
    assert!(driver.postponed_failure(&silent).is_some());
}

#[test]
fn a_row_that_waits_for_a_person_owes_no_effect() {
    let waiting =
        with_row("state", "review", |script| script.request("POST /orders mug", Works, |_| ""));
    let run = Literal::new(&paid(), &[&waiting]);
    let mut driver = stand_in_driver();
    assert_eq!(verdict(&mut driver, Stage::Work, &run), "recorded");
    assert_eq!(run.reads.get(), 1);
    assert!(driver.postponed_failure(&run).is_none());
}

#[test]
fn a_row_that_waits_for_a_person_covers_no_other_job() {
    let ships = |states: [&str; 2], sent: &[u32]| {
        let table = format!("orders: number state, 701 {}, 702 {}", states[0], states[1]);
        Arc::new(run(&[&table], |script| {
            script.request("POST /batches", Works, |script| {
                for order in sent {
                    script.call(
                        "web",
                        &format!(r#"POST /shipments {{"order":{order},"as":"shipped"}}"#),
                        Works,
                    );
                }
                for (order, state) in (701..).zip(states) {
                    script.sql("web", &format!("UPDATE orders SET state | {state} {order}"), 1);
                }
                ""
            });
        }))
    };
    let after = |states, sent| {
        final_verdict(&Literal::new(&ships(["shipped"; 2], &[701, 702]), &[&ships(states, sent)]))
    };
    assert_eq!(after(["review", "shipped"], &[702]), "");
    assert_eq!(after(["review", "review"], &[]), "");
    assert_eq!(after(["review", "shipped"], &[]), "review");
}

#[test]
fn an_abandoned_write_must_not_land_after_the_next_request() {
    let prices = |first_link| {
        history(&[], |script| {
            for (cents, link) in [(1100, first_link), (1400, Works)] {
                let request = format!(r#"PUT /prices/mug {{"cents":{cents}}}"#);
                script.request(&request, link, |script| {
                    script.call("web", &request, link);
                    ""
                });
            }
        })
    };
    let is_stale = |lands_last: bool, has_ended: bool| {
        let mut run = prices(LosesResponse);
        if lands_last {
            run.writes.reverse();
        }
        if !has_ended {
            run.operations[0].answered_ns = Some(run.end_ns);
        }
        judge(Stage::Effects, &Literal::new(&prices(Works).into(), &[&run.into()]))
            == "fails: no-stale-overwrite"
    };
    assert!(is_stale(true, true));
    assert!(!is_stale(false, true));
    assert!(!is_stale(true, false), "requests that overlap may come in either order");
}

#[test]
fn an_overdue_effect_still_needs_its_record() {
    let late = |state| {
        let mut driver = Driver::new(Setup { has_stores: true, ..Setup::default() });
        let run = Literal::new(&paid(), &[&order(&[LosesRequest, Works], state)]);
        Some(driver.check_at(Stage::Work, &run, Moment::Late { from_ns: 0 }).unwrap().pop()?.rule)
    };
    assert_eq!(late(None), Some(DefaultRule::EffectRecorded.into()));
    assert_eq!(late(Some("paid")), None);
}

#[test]
fn only_a_difference_at_its_own_stand_in_shows_a_doubtful_repetition() {
    let run = &Literal::new(&paid(), &[&order(&[LosesResponse, Works], Some("paid"))]);
    let mut anomaly = stand_in_driver().check(Stage::Effects, run).unwrap().unwrap();
    anomaly.doubt = Some(Doubt::Rows);
    assert_eq!(anomaly.visibility(run), Visibility::Partial("api".into()));
    // An outcome does not count the requests that may have no effect.
    anomaly.doubt = Some(Doubt::NoEffect);
    assert_eq!(anomaly.visibility(run), Visibility::None);
}
