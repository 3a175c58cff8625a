//! Receipts that are absent when a run ends: the wait for them, and whether the run explains them.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::time::Duration;

use holdover_events::event::{Event, EventKind};

use super::{Course, Finding, WATCH_FOR, run_with, watchdog};
use crate::plan::Plan;
use crate::rule::{Circumstances, first_loss};
use crate::system::AnySystem;
use crate::world::Pulse;

impl Course {
    /// Gives the operations for which no client waits the time to settle.
    pub(super) fn wait_for_receipts(&mut self, deadline: Duration) -> Result<(), Finding> {
        while self.world.now() < deadline && self.runner.rules.borrow().await_receipt() {
            self.part(|world| world.wait_for(WATCH_FOR))?;
        }
        Ok(())
    }

    pub(super) fn check_absences(&self, system: &AnySystem, plan: &Plan) -> Result<(), Finding> {
        let usual_kinds = LazyCell::new(|| kinds_without_faults(system, plan, &self.world.pulse()));
        let first_loss = |kind| {
            let hosts = self.world.hosts().into_iter();
            let servers: Vec<_> = hosts
                .filter(|host| !host.is_client && !host.is_off)
                .map(|host| host.name)
                .collect();
            let faults = self.world.faults_fired();
            first_loss(kind, &faults, &self.world.records(), &servers)
                .map(|fired| fired.after_events)
        };
        let circumstances = Circumstances {
            first_loss: &first_loss,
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
