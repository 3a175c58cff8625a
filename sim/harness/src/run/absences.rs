//! The last check of receipts: whether anything in the run explains those that are absent.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use holdover_events::event::{Event, EventKind};

use super::{Course, Finding, run_with, watchdog};
use crate::plan::Plan;
use crate::rule::Circumstances;
use crate::system::AnySystem;
use crate::world::Pulse;

impl Course {
    pub(super) fn check_absences(&self, system: &AnySystem, plan: &Plan) -> Result<(), Finding> {
        let usual_kinds = LazyCell::new(|| kinds_without_faults(system, plan, &self.world.pulse()));
        let circumstances = Circumstances {
            first_fault: self.world.faults_fired().first().map(|fired| fired.after_events),
            is_usually_logged: &|kind| !plan.faults.is_empty() && usual_kinds.contains(&kind),
        };
        self.runner.rules.borrow().check_absences(&circumstances).map_err(Finding::Broken)
    }
}

/// The kinds of receipt that a plan's workload logs without its faults.
fn kinds_without_faults(system: &AnySystem, plan: &Plan, pulse: &Pulse) -> BTreeSet<EventKind> {
    let plan = Plan { faults: Vec::new(), ..plan.clone() };
    let run = watchdog::on_another_thread(|| {
        run_with(&system.without_verdict(), &plan, |world| pulse.follow(Some(world.pulse())))
    });
    pulse.follow(None);
    let records = run.map(|run| run.records).unwrap_or_default();
    records.iter().filter_map(|record| record.event.known()).map(Event::kind).collect()
}
