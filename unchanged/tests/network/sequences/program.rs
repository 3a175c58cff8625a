//! The same comparison for a program under the supervisor. The program is this test.

use std::cell::RefCell;
use std::io::Write as _;
use std::rc::Rc;
use std::time::Duration;

use holdover::world::{RunEnd, Sight};
use holdover_process::{OutputLine, Program, check_machine};
use proptest::prelude::*;

use super::run::Setting;
use super::script::{Choices, Script, choices};
use super::{SETTLE, check, compare, run_here};

/// Passes the scripts to the program.
const SCRIPTS: &str = "SOCKET_SCRIPTS";

fn encode(batch: &[Choices]) -> String {
    let line = |(protocol, opening, calls): &Choices| {
        let calls = calls.iter().flat_map(|&call| <[u8; 3]>::from(call));
        let numbers = [*protocol, *opening].into_iter().chain(calls);
        numbers.map(|number| number.to_string()).collect::<Vec<_>>().join(" ")
    };
    batch.iter().map(line).collect::<Vec<_>>().join("\n")
}

fn decode(line: &str) -> Choices {
    let numbers: Vec<u8> = line.split(' ').map(|number| number.parse().unwrap()).collect();
    let calls = numbers[2..].chunks(3).map(|call| (call[0], call[1], call[2]));
    (numbers[0], numbers[1], calls.collect())
}

/// Runs the scripts in one program, and returns its output.
fn supervise(test: &str, batch: &[Choices]) -> Result<Vec<String>, TestCaseError> {
    let program = Program::new(std::env::current_exe().unwrap())
        .args(["--exact", test, "--nocapture"])
        .env(SCRIPTS, encode(batch));
    let (mut world, output) = (crate::world(), Rc::new(RefCell::new(Vec::new())));
    let lines = Rc::clone(&output);
    world.watch(move |sight| {
        if let Sight::Shown { what, .. } = *sight
            && let Some(line) = what.downcast_ref::<OutputLine>()
        {
            lines.borrow_mut().push(line.text.clone());
        }
    });
    world.program_client("program", program);
    prop_assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
    Ok(output.take())
}

#[test]
fn programs_behave_like_on_linux() {
    if let Ok(scripts) = std::env::var(SCRIPTS) {
        for (index, line) in scripts.lines().enumerate() {
            for line in run_here(&Script::new(&decode(line)), Setting::Program, SETTLE) {
                println!("\nscript {index}: {line}");
            }
        }
        return;
    }
    let test = std::thread::current().name().unwrap().to_owned();
    if let Err(found) = check_machine() {
        assert!(std::env::var_os("CI").is_none(), "{}", found.problem);
        // `eprintln!` would be captured.
        return writeln!(std::io::stderr(), "SKIPPED {test}: {}", found.problem).unwrap();
    }
    // A program's Unix sockets are real.
    let simulated =
        choices().prop_filter("Unix", |choices| !Script::new(choices).protocol.is_unix());
    check(6, &prop::collection::vec(simulated, 1..16), |batch| {
        let output = supervise(&test, &batch)?;
        for (index, choices) in batch.iter().enumerate() {
            let prefix = format!("script {index}: ");
            let lines = output.iter().filter_map(|line| line.strip_prefix(&prefix));
            let lines: Vec<_> = lines.map(String::from).collect();
            compare(&Script::new(choices), Setting::Program, &lines)?;
        }
        Ok(())
    });
}
