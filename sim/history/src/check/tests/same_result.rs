//! The output of a command, which is `ann paid` without faults.

use super::{Literal, verdict};
use crate::check::{Driver, Evidence, Halt, Setup, Stage, Status};

fn driver() -> Driver {
    Driver::new(Setup { result_rules: vec!["orders".into()], ..Setup::default() })
}

fn printing(outputs: &[Result<&'static str, Halt>]) -> Literal {
    Literal { outputs: outputs.into(), ..Literal::default() }
}

#[test]
fn a_lasting_difference_names_its_rows() {
    let mended = printing(&[Ok("ann waits"), Ok("ann paid")]);
    assert_eq!(verdict(&mut driver(), Stage::Output(0), &mended), "");
    let failure = driver().check(Stage::Output(0), &printing(&[Ok("ann waits")])).unwrap().unwrap();
    let Evidence::Output(difference) = failure.evidence else { panic!("another kind of evidence") };
    assert_eq!([difference.missing, difference.added], [["ann paid"], ["ann waits"]]);
}

#[test]
fn a_command_may_fail_only_if_a_client_has() {
    for (has_failed_client, expected) in [(false, "halts: Command"), (true, "unjudged: orders")] {
        let status = Status { has_failed_client, ..Status::default() };
        let run = Literal { status, ..printing(&[Err(Halt::Command)]) };
        assert_eq!(verdict(&mut driver(), Stage::Output(0), &run), expected);
    }
}
