//! Decides whether the work goes on after the clients have finished, so that faults must go on too.
//!
//! A client that queues a job and exits is an example. Unless the system says so itself, a fault-free run shows it: a
//! server then writes after the last client has ended. That run exists only if the automatic rules have something to
//! compare. A heartbeat also counts, which only makes runs longer.

use holdover_history::{HostKind, Operation};

use super::Execution;
use crate::world::nanoseconds;

impl Execution<'_> {
    pub(in crate::run) fn has_jobs(&self) -> bool {
        self.plan.waits_for_jobs
            || !self.plan.fast_forwards.is_empty()
            || self.system.has_background_jobs(&self.plan.work)
            || *self.has_seen_jobs.get_or_init(|| self.sees_jobs())
    }

    /// Keeps [`has_jobs`](Self::has_jobs) from making a reference, for a run that is one or has its own schedule.
    pub(in crate::run) fn skip_looking_for_jobs(&self) {
        self.has_seen_jobs.get_or_init(|| false);
    }

    fn sees_jobs(&self) -> bool {
        // Faults outlast a client that is a program anyway, and agents declare their jobs.
        let is_settled = !self.has_clients || self.has_program_client || self.system.has_agents();
        if is_settled || !self.system.detects_background_jobs() || self.settings.is_empty() {
            return false;
        }
        let references = self.references();
        let usual = references.observe(&references.timed(0));
        let ended_ns = nanoseconds(usual.settled_at);
        let is_job = |operation: &Operation| {
            operation.host.kind == HostKind::Server
                && operation.writes
                && !operation.is_idle
                && operation.at_ns >= ended_ns
        };
        usual.history.iter().any(|history| history.operations.iter().any(is_job))
    }
}
