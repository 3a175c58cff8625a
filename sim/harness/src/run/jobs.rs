//! The final inspection of a run, and the time that background jobs get before it.
//!
//! A job may need a lease to expire after the faults have healed, so the state counts only once it has had the
//! settle timeout.

use std::cell::Cell;

use super::finding::Finding;
use super::{Execution, INSPECTOR, inspect};

impl Execution {
    /// Gives the jobs of a run with faults the time to recover. `is_quiet` if they have already had that.
    pub(super) fn wait_for_jobs(&mut self, is_quiet: bool) -> Result<(), Finding> {
        let has_faults = !self.world.faults_fired().is_empty();
        let [short, long] = [1, 4].map(|fifths| self.settles_within * fifths / 5);
        // A rule that only inspects the state cannot tell whether a job is still open.
        let is_blind = self.runner.rules.borrow().want_inspection()
            && self.runner.rules.borrow().have_open_job(&self.world).is_none();
        if has_faults && !is_quiet && is_blind {
            return self.advance(|world| world.wait_for(short));
        }
        for wait in [short, long] {
            if self.runner.rules.borrow().have_open_job(&self.world) != Some(true) {
                break;
            }
            self.advance(|world| world.wait_for(wait))?;
        }
        self.has_open_job = self.runner.rules.borrow().have_open_job(&self.world);
        Ok(())
    }

    /// Runs the rules' inspections. If the system `has_jobs`, a wrong state has to last.
    pub(super) fn inspect_state(&mut self, has_jobs: bool) -> Result<(), Finding> {
        if !self.runner.rules.borrow().want_inspection() {
            return Ok(());
        }
        *self.inspections.borrow_mut() = self.runner.rules.borrow_mut().inspections();
        self.world.switch_on(INSPECTOR);
        self.finish_inspection()?;
        let mut result = self.runner.rules.borrow_mut().review(&self.world);
        if result.is_err() && has_jobs && !self.world.faults_fired().is_empty() {
            let wait = self.settles_within * 4 / 5;
            self.advance(|world| world.wait_for(wait))?;
            let pending = Cell::new(self.runner.rules.borrow_mut().inspections());
            let host = self.next_rule_host();
            self.world.client(&host, move || inspect(pending.take()));
            self.finish_inspection()?;
            result = self.runner.rules.borrow_mut().review(&self.world);
        }
        result.map_err(Finding::Broken)
    }

    fn finish_inspection(&mut self) -> Result<(), Finding> {
        let deadline = self.world.now().saturating_add(self.settles_within);
        self.advance(|world| world.run_until_clients_end(deadline))?;
        self.has_ended(self.settles_within)
    }
}
