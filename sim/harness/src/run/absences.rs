//! Receipts that are absent when a run ends, and whether the run explains them.

use std::cell::{LazyCell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use holdover_events::event::{Event, EventKind};

use super::execution::Execution;
use super::receipt_loss::{Calls, first_loss};
use super::side_run::side_run;
use super::{Finding, run_with};
use crate::plan::{Plan, StartUps};
use crate::rule::Circumstances;
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::world::Pulse;

/// The time that a fault-free workload gets for its background jobs.
const WORKLOAD_US: u64 = 60_000_000;

pub(super) fn check_absences(execution: &Execution<'_>) -> Result<(), Finding> {
    let Execution { system, plan, world, runner, .. } = execution;
    if system.skips_verdict() {
        return Ok(());
    }
    let pulse = world.pulse();
    // Few runs need their traffic, so a second run records it. That costs too much with programs.
    let calls = LazyCell::new(|| {
        if world.programs().is_empty() { calls_in(system, plan, &pulse) } else { None }
    });
    let circumstances = Circumstances {
        first_loss: &|kind| {
            let faults = world.faults_fired();
            faults.first()?;
            Some(first_loss(kind, &faults, &world.records(), calls.as_ref())?.after_events)
        },
        is_usually_logged: &|kind| {
            !plan.faults.is_empty() && kinds_without_faults(system, plan, &pulse).contains(&kind)
        },
    };
    runner.rules.borrow().check_absences(&circumstances).map_err(Finding::Broken)
}

/// Runs a plan again, for its traffic.
fn calls_in(system: &AnySystem, plan: &Plan, pulse: &Pulse) -> Option<Calls> {
    let system = system.without_verdict().looking_ahead(LookAhead::Never);
    side_run(pulse, |prepare| {
        let calls = Rc::<RefCell<Calls>>::default();
        let run = run_with(&system, plan, |world| {
            prepare(world);
            Calls::watch(&calls, world);
        });
        run.is_ok().then(|| calls.take())
    })
}

/// The kinds of receipt that a plan's workload logs without faults. All plans of a workload share one run.
fn kinds_without_faults(
    system: &AnySystem,
    plan: &Plan,
    pulse: &Pulse,
) -> Arc<BTreeSet<EventKind>> {
    system.caches.logged_kinds.get(system.calibration_key(plan), pulse, |pulse| {
        let fast_forwards = plan.fast_forwards.clone();
        let mut plan = Plan { fast_forwards, ..Plan::new(plan.work.clone(), WORKLOAD_US) };
        system.set_start_ups(&mut plan, StartUps::Unshared);
        let system = &system.without_verdict();
        let run = side_run(pulse, |prepare| run_with(system, &plan, prepare));
        let records = run.map_or_default(|run| run.records);
        records.iter().filter_map(|record| record.event.known()).map(Event::kind).collect()
    })
}
