//! Each decision of the driver, with checks that return what a test gives them.

use super::{Literal, verdict};
use crate::check::outcome::Outcome;
use crate::check::{
    Anomaly, Check, Driver, Evidence, Halt, Look, Moment, NotJudged, References, RuleId, Seed,
    Setup, Stage, Status,
};
use crate::rules::Doubt;

type Found = Result<Vec<Anomaly>, NotJudged>;

struct Given {
    find: fn(&Look<'_>) -> Found,
    costly_doubt: Option<Doubt>,
}

impl Check for Given {
    fn judge(&mut self, look: &Look<'_>, _: &dyn References) -> Result<Outcome, Halt> {
        let outcome = Outcome::of([RuleId::Named("paid".into())], (self.find)(look));
        Ok(Outcome { confirmation: Some(Seed::Own { until: None }), ..outcome })
    }

    fn cross_check(&self, _: &Anomaly, _: &dyn crate::check::Run) -> Option<Doubt> {
        self.costly_doubt
    }
}

fn anomaly(rule: &str, doubt: Option<Doubt>) -> Anomaly {
    let evidence = Evidence::Inspection { explanation: String::new(), remedies: Vec::new() };
    Anomaly::new(RuleId::Named(rule.into()), evidence, doubt)
}

fn unpaid_if(is_unpaid: bool) -> Vec<Anomaly> {
    Vec::from_iter(is_unpaid.then(|| anomaly("paid", None)))
}

fn driver(stage: Stage, finds: &[fn(&Look<'_>) -> Found]) -> Driver {
    let check = |find| -> Box<dyn Check> { Box::new(Given { find, costly_doubt: None }) };
    Driver::with_checks(finds.iter().map(|find| (stage, check(*find))).collect())
}

/// The verdict, and the waits before it.
fn judge(stage: Stage, run: &Literal, find: fn(&Look<'_>) -> Found) -> String {
    let verdict = verdict(&mut driver(stage, &[find]), stage, run);
    format!("{:?} {verdict}", run.waits.take())
}

#[test]
fn an_anomaly_must_outlast_the_waits_of_its_stage() {
    let run = &Literal::default();
    assert_eq!(judge(Stage::Work, run, |_| Ok(unpaid_if(false))), "[] ");
    for stage in [Stage::Effects, Stage::Output(0), Stage::Work] {
        assert_eq!(judge(stage, run, |_| Ok(unpaid_if(true))), "[1, 4] fails: paid");
        assert_eq!(
            judge(stage, run, |look| Ok(unpaid_if(look.moment == Moment::Early))),
            "[1, 4] "
        );
    }
    assert_eq!(judge(Stage::Inspection, run, |_| Ok(unpaid_if(true))), "[4] fails: paid");
    assert_eq!(judge(Stage::Race, run, |_| Ok(unpaid_if(true))), "[] fails: paid");
}

#[test]
fn an_anomaly_that_time_cannot_mend_gets_no_wait() {
    for stage in [Stage::Effects, Stage::Work] {
        let verdict = judge(stage, &Literal::default(), |_| {
            Ok(vec![Anomaly { may_be_mended: false, ..anomaly("paid", None) }])
        });
        assert_eq!(verdict, "[] fails: paid");
    }
}

#[test]
fn the_runs_own_seed_must_confirm_an_anomaly() {
    let run = &Literal::default();
    assert_eq!(judge(Stage::Effects, run, |look| Ok(unpaid_if(look.seed == Seed::Shared))), "[] ");
    let verdict = judge(Stage::Effects, run, |look| match look.seed {
        Seed::Shared => Ok(unpaid_if(true)),
        Seed::Own { .. } => Err(NotJudged::NoReference),
    });
    assert_eq!(verdict, "[] unjudged: paid");
}

#[test]
fn a_doubt_is_waited_for_unless_the_run_has_recorded_its_failure() {
    let run = &Literal::default();
    assert_eq!(
        judge(Stage::Effects, run, |_| Ok(vec![anomaly("paid", Some(Doubt::Rows))])),
        "[] asks: paid"
    );
    assert_eq!(
        judge(Stage::Work, run, |_| Ok(vec![anomaly("paid", Some(Doubt::Rows))])),
        "[1, 4] asks: paid"
    );
    let verdict = judge(Stage::Work, run, |look| {
        assert_eq!(look.seed, Seed::Shared, "a record costs no confirmation");
        Ok(vec![anomaly("paid", Some(Doubt::Recorded))])
    });
    assert_eq!(verdict, "[] recorded");
}

#[test]
fn a_known_failure_is_neither_a_failure_nor_a_doubt() {
    let run = &Literal { known: vec!["paid"], ..Literal::default() };
    assert_eq!(judge(Stage::Effects, run, |_| Ok(unpaid_if(true))), "[] ");
    assert_eq!(
        judge(Stage::Work, run, |_| Ok(vec![anomaly("paid", Some(Doubt::Rows))])),
        "[1, 4] "
    );
}

#[test]
fn a_doubt_or_a_known_failure_hides_no_other_anomaly() {
    fn harmless() -> Vec<Anomaly> {
        vec![
            anomaly("known", None),
            anomaly("sent", Some(Doubt::Rows)),
            anomaly("sent", Some(Doubt::Recorded)),
        ]
    }
    let run = &Literal { known: vec!["known"], ..Literal::default() };
    let in_one_check =
        judge(Stage::Race, run, |_| Ok(harmless().into_iter().chain(unpaid_if(true)).collect()));
    assert_eq!(in_one_check, "[] fails: paid");
    let mut two = driver(Stage::Work, &[|_| Ok(harmless()), |_| Ok(unpaid_if(true))]);
    assert_eq!(verdict(&mut two, Stage::Work, run), "fails: paid");
}

#[test]
fn a_further_run_may_turn_a_failure_into_a_doubt() {
    let find = |_: &Look<'_>| Ok(vec![anomaly("paid", None), anomaly("sent", Some(Doubt::Rows))]);
    let check = Given { find, costly_doubt: Some(Doubt::Missing) };
    let mut driver = Driver::with_checks(vec![(Stage::Work, Box::new(check))]);
    assert_eq!(verdict(&mut driver, Stage::Work, &Literal::default()), "asks: paid, asks: sent");
}

#[test]
fn a_check_waits_for_the_earlier_ones_of_its_stage() {
    let mut driver = driver(
        Stage::Work,
        &[
            |look| Ok(unpaid_if(look.moment == Moment::Early)),
            |look| {
                assert_eq!(look.moment, Moment::Deadline);
                Ok(vec![anomaly("stored", None)])
            },
        ],
    );
    assert_eq!(verdict(&mut driver, Stage::Work, &Literal::default()), "fails: stored");
}

#[test]
fn a_halted_wait_is_never_a_pass() {
    for (stage, halt, expected) in [
        (Stage::Effects, Halt::Failure, "[1] fails: paid"),
        (Stage::Output(0), Halt::Limit, "[1] fails: paid"),
        (Stage::Output(0), Halt::Failure, "[1] halts: Failure"),
        (Stage::Work, Halt::Limit, "[1] unjudged: paid"),
        (Stage::Work, Halt::Failure, "[1] halts: Failure"),
    ] {
        let run = Literal { halt: Some(halt), ..Literal::default() };
        assert_eq!(judge(stage, &run, |_| Ok(unpaid_if(true))), expected);
    }
}

#[test]
fn a_failure_stands_until_a_look_shows_that_it_is_mended() {
    let recovers = |find| {
        let mut driver = driver(Stage::Work, &[find]);
        assert_eq!(verdict(&mut driver, Stage::Work, &Literal::default()), "fails: paid");
        driver.has_recovered(&Literal::default())
    };
    assert!(recovers(|look| Ok(unpaid_if(look.moment != Moment::Recovery))));
    assert!(!recovers(|_| Ok(unpaid_if(true))));
    assert!(!recovers(|look| match look.moment {
        Moment::Recovery => Err(NotJudged::UnreadRows),
        _ => Ok(unpaid_if(true)),
    }));
}

#[test]
fn a_late_look_returns_all_failures_and_takes_no_doubt_back() {
    let run = &Literal::default();
    let mut driver = driver(
        Stage::Effects,
        &[|look| match look.moment {
            Moment::Late { .. } => Ok(vec![anomaly("paid", None), anomaly("sent", None)]),
            _ => Ok(vec![anomaly("paid", Some(Doubt::Rows))]),
        }],
    );
    assert_eq!(verdict(&mut driver, Stage::Effects, run), "asks: paid");
    let late = driver.check_at(Stage::Effects, run, Moment::Late { from_ns: 0 }).unwrap();
    assert_eq!((late.len(), driver.doubts().count()), (2, 1));
    assert!(run.waits.take().is_empty());
}

fn inspecting_driver() -> Driver {
    Driver::new(Setup { has_inspections: true, ..Setup::default() })
}

#[test]
fn jobs_get_time_while_they_are_open_or_if_no_rule_can_tell() {
    let waits = |job_waits, has_faults, is_quiet| {
        let status = Status { has_faults, ..Status::default() };
        let run = Literal { status, job_waits, ..Literal::default() };
        inspecting_driver().wait_for_jobs(&run, is_quiet).unwrap();
        run.waits.take()
    };
    assert_eq!(waits(Some(1), true, false), [1]);
    assert_eq!(waits(Some(9), true, true), [1, 4]);
    assert_eq!(waits(None, true, false), [1]);
    for none in [waits(Some(0), true, false), waits(None, true, true), waits(None, false, false)] {
        assert!(none.is_empty());
    }
}

#[test]
fn an_inspection_is_repeated_only_for_jobs() {
    for (has_jobs, expected) in [(false, "fails: no-stale-overwrite"), (true, "")] {
        let run = Literal {
            outputs: vec![Ok("done-once no-stale-overwrite"), Ok("done-once")],
            status: Status { has_faults: true, has_jobs, ..Status::default() },
            known: vec!["done-once"],
            ..Literal::default()
        };
        assert_eq!(verdict(&mut inspecting_driver(), Stage::Inspection, &run), expected);
    }
}
