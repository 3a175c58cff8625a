//! Popular crates, unmodified, behave as documented on simulated hosts under faults.
//!
//! The tests share one binary, because linking takes longer than running them.

use std::time::Duration;

use holdover::fault::{Fault, FaultKind, PlannedFault, Trigger};
use holdover::plan::Plan;
use holdover::run::run;
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, Environment};
use holdover_unchanged as _;

mod axum;
mod hyper;
mod receipts;
mod redis;
mod reqwest;
mod rmcp;
mod rusqlite;
mod service;
mod tokio_postgres;
mod tonic;
mod tower;

/// Scales a run count up if `HOLDOVER_LONG` is set.
fn runs(runs: u64) -> u64 {
    if std::env::var_os("HOLDOVER_LONG").is_some() { 50 * runs } else { runs }
}

/// Sweeps a system whose client `buyer` has deadlines.
fn assert_meets_deadlines(system: Closure) {
    // A client that is not running when its timeout fires cannot meet its deadline.
    let environment =
        Environment::default().never("buyer", [FaultKind::Freeze, FaultKind::Throttle]);
    system.environment(environment).sweep().runs(runs(120)).assert_holds();
}

/// The events of a run with a single fault at time `at`.
fn events_with_fault_at<E: Clone + 'static>(system: Closure, at: Duration, fault: Fault) -> Vec<E> {
    let at_us = at.as_micros().try_into().expect("the time fits in a u64");
    events_with_fault(system, PlannedFault { trigger: Trigger::At { at_us }, fault })
}

/// The events of a run with a single planned fault.
fn events_with_fault<E: Clone + 'static>(system: Closure, fault: PlannedFault) -> Vec<E> {
    let (system, faults) = (AnySystem::from(system), vec![fault]);
    // Later than the end of any of these workloads.
    let heal_at_us = 60_000_000;
    let plan = Plan { faults, heal_at_us, ..quiet(system.simplest()) };
    let run = run(&system, &plan).expect("the plan names its hosts");
    assert_eq!(run.finding, None);
    run.records.iter().filter_map(|record| record.event.get().cloned()).collect()
}
