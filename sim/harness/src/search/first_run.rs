//! A fault-free run that the caller inspects, and that a sweep then need not repeat.

use std::sync::Arc;
use std::time::Duration;

use super::census::{self, Census};
use super::quiet;
use super::quiet_run::PROGRAM_WORKLOAD_US;
use super::suite::Suite;
use crate::plan::{Plan, PlanError};
use crate::run::Run;
use crate::system::AnySystem;
use crate::world::World;

/// The run of the simplest workload of a system with programs.
#[doc(hidden)]
#[derive(Clone)]
#[non_exhaustive]
pub struct FirstRun {
    pub plan: Plan,
    pub run: Run,
    pub(super) census: Census,
    pub(super) suite: Option<Arc<Suite>>,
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
        Self::with_progress(system, hang_after, &|_, _| (), watch)
    }

    /// Like [`of`](Self::of). If the system has several tests, `progress` receives the number of those that have run
    /// before it, and that of all.
    ///
    /// # Errors
    ///
    /// Fails if the system has no client or rejects a workload of its own.
    pub fn with_progress(
        system: &AnySystem,
        hang_after: Duration,
        progress: &dyn Fn(usize, usize),
        watch: impl FnOnce(&mut World) + Send + 'static,
    ) -> Result<Self, PlanError> {
        let suite = Suite::survey(system, hang_after, progress)?.map(Arc::new);
        let plan = Plan { heal_at_us: PROGRAM_WORKLOAD_US, ..quiet(system.simplest()) };
        let (run, census) = census::prepared(system, &plan, hang_after, watch)?;
        Ok(Self { plan, run, census, suite })
    }

    /// This run, and those of the system's other tests.
    pub fn with_other_tests(&self) -> impl Iterator<Item = &Run> {
        let others = self.suite.iter().flat_map(|suite| &suite.others);
        std::iter::once(&self.run).chain(others.map(|test| &test.run))
    }
}
