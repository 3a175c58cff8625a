//! Custom systems, tested through the public API.

mod clients;
mod evidence;
mod processes;
mod promises;
mod receipts;
mod refusals;
mod rows;
mod rules;
mod shrinking;
mod syncs;

use holdover::fault::PlannedFault;
use holdover::plan::Plan;
use holdover::run::{Run, run};
use holdover::search::quiet;
use holdover::system::AnySystem;

/// Runs a system's simplest workload with only these faults.
fn run_with(system: impl Into<AnySystem>, faults: Vec<PlannedFault>) -> Run {
    let system = system.into();
    run(&system, &Plan { faults, ..quiet(system.simplest()) }).unwrap()
}

/// The class and explanation of the finding in a fault-free run, if any.
fn found(system: impl Into<AnySystem>) -> Option<(String, String)> {
    let finding = run_with(system, Vec::new()).finding?;
    Some((finding.class().to_owned(), finding.explanation()))
}

#[track_caller]
fn assert_finds(system: impl Into<AnySystem>, class: &str, expected: &str) {
    let (found, explanation) = found(system).unwrap_or_else(|| panic!("{class} was not found"));
    assert_eq!(found, class);
    assert!(explanation.contains(expected), "no {expected:?} in {explanation:?}");
}
