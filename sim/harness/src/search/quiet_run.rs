//! A workload's fault-free run, with its census.

use std::time::Duration;

use serde_json::Value;

use super::census::{self, Census};
use super::quiet;
use crate::plan::{Plan, PlanError};
use crate::run::Run;
use crate::system::AnySystem;
use crate::world::World;

/// The least duration of a fault-free run with a program as a client, which may exit long before its
/// jobs have been processed.
pub(crate) const PROGRAM_WORKLOAD_US: u64 = 60_000_000;

#[derive(Clone)]
pub(super) struct QuietRun {
    pub(super) plan: Plan,
    pub(super) run: Run,
    pub(super) census: Census,
}

impl QuietRun {
    /// Runs a workload, and again for longer if it may outlast its clients.
    pub(super) fn of(
        system: &AnySystem,
        work: Value,
        hang_after: Duration,
    ) -> Result<Self, PlanError> {
        let plan = quiet(work);
        let (run, census) = census::within(system, &plan, hang_after)?;
        if census.outlasts_clients()
            && census.has_passed
            && census.simulated_us < PROGRAM_WORKLOAD_US
        {
            return Self::with_jobs(system, plan.work, hang_after, |_| ());
        }
        Ok(Self { plan, run, census })
    }

    /// Runs a workload that is known to outlast its clients. `watch` must not change the run.
    pub(super) fn with_jobs(
        system: &AnySystem,
        work: Value,
        hang_after: Duration,
        watch: impl FnOnce(&mut World) + Send + 'static,
    ) -> Result<Self, PlanError> {
        let plan = Plan { heal_at_us: PROGRAM_WORKLOAD_US, ..quiet(work) };
        let (run, census) = census::prepared(system, &plan, hang_after, watch)?;
        Ok(Self { plan, run, census })
    }
}
