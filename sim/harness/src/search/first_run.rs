//! A fault-free run that the caller inspects, and that a sweep then need not repeat.

use std::time::Duration;

use super::census::{self, Census};
use super::quiet;
use crate::plan::{Plan, PlanError};
use crate::run::Run;
use crate::system::AnySystem;
use crate::world::World;

/// The least duration of a fault-free run with a program as a client, which may exit long before its
/// jobs have been processed.
pub(crate) const PROGRAM_WORKLOAD_US: u64 = 60_000_000;

/// The run of the simplest workload of a system with programs.
#[doc(hidden)]
#[derive(Clone)]
#[non_exhaustive]
pub struct FirstRun {
    pub plan: Plan,
    pub run: Run,
    pub(super) census: Census,
}

impl FirstRun {
    /// Makes the run. `watch` must not change it.
    ///
    /// # Errors
    ///
    /// Fails if the system has no client or rejects its simplest workload.
    pub fn of(
        system: &AnySystem,
        hang_after: Duration,
        watch: impl FnOnce(&mut World) + Send + 'static,
    ) -> Result<Self, PlanError> {
        let plan = Plan { heal_at_us: PROGRAM_WORKLOAD_US, ..quiet(system.simplest()) };
        let (run, census) = census::prepared(system, &plan, hang_after, watch)?;
        Ok(Self { plan, run, census })
    }
}
