//! Sends the writes that a client saw fail once more, as its user would.

use holdover_history::rules::cleanup::Cleanup;

use super::Execution;
use crate::fault::ProxyFaultKind;
use crate::run::Finding;
use crate::run::history::is_own_call;
use crate::run::reference_plan::ReferencePlan;
use crate::run::timetable::{Timetable, recorded};
use crate::world::RecordedRequest;

impl Execution<'_> {
    /// Whether the run had a quiet period, after which data that expires by design differs.
    pub(in crate::run) fn was_quiet(&self) -> bool {
        let faults = self.world.faults_fired();
        let mut proxy_faults = faults.iter().filter_map(|fired| fired.fault.as_proxy());
        proxy_faults.any(|fault| matches!(fault.kind, ProxyFaultKind::QuietPeriod(_)))
    }

    /// The calls with these indices among the run's operations, for holdover to send.
    pub(in crate::run) fn recorded_requests(&self, indices: &[usize]) -> Vec<RecordedRequest> {
        if indices.is_empty() {
            return Vec::new();
        }
        let mut calls = self.triage.calls();
        calls.retain(is_own_call);
        indices.iter().map(|index| recorded(&calls[*index])).collect()
    }

    pub(in crate::run) fn send_again(
        &mut self,
        requests: &[RecordedRequest],
    ) -> Result<(), Finding> {
        for request in requests {
            self.has_retried = true;
            self.world.send_retry(request);
            self.wait_for_response()?;
        }
        Ok(())
    }

    /// Sends the retries of a reference, once its jobs have had their time.
    pub(in crate::run) fn retry_for(&mut self, recipe: &ReferencePlan) -> Result<(), Finding> {
        if !recipe.retries.is_empty() {
            self.advance(|world| world.wait_for(recipe.wait))?;
        }
        self.send_again(&recipe.retries)
    }

    /// The plan of this run up to a clean-up. Its jobs get at least the time that they have had here.
    pub(in crate::run) fn plan_before(&self, cleanup: &Cleanup) -> Option<ReferencePlan> {
        let stop_ns = cleanup.time_ns(&self.history())?;
        let elapsed = self.world.now().saturating_sub(self.settled_at);
        let wait = self.references().wait.max(elapsed.min(self.settles_within));
        Some(ReferencePlan::exact(self.plan.clone(), wait, Some(Timetable::ending_before(stop_ns))))
    }
}
