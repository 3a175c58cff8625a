//! A fault-free run that the caller inspects, and that a sweep then need not repeat.

use std::sync::Arc;
use std::time::Duration;

use super::census::{self, Census};
use super::quiet_run::QuietRun;
use super::suite::{Audience, Suite};
use super::{slow_jobs, unused};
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
    /// The run that reaches the slow jobs, if a program would otherwise seem unused.
    later: Option<Box<Census>>,
}

impl FirstRun {
    /// Makes the run, after those of the system's tests if it has several. `watch` must not change it.
    ///
    /// # Errors
    ///
    /// Fails if the system has no client or rejects a workload of its own.
    pub fn of(
        system: &AnySystem,
        hang_after: Duration,
        audience: &Audience<'_>,
        watch: impl FnOnce(&mut World) + Send + 'static,
    ) -> Result<Self, PlanError> {
        let suite = Suite::survey(system, hang_after, audience)?.map(Arc::new);
        let QuietRun { plan, run, census } =
            QuietRun::with_jobs(system, system.simplest(), hang_after, watch)?;
        let mut first = Self { plan, run, census, suite, later: None };
        if !first.unused_hosts().is_empty()
            && let Some(plan) =
                slow_jobs::scenarios(system, &first.plan, &first.census, hang_after).pop()
        {
            first.later = Some(census::within(system, &plan, hang_after)?.1.into());
        }
        Ok(first)
    }

    /// Notes on the servers and workers that no test used.
    pub fn unused_hosts(&self) -> Vec<String> {
        if self.run.finding.is_some() {
            return Vec::new();
        }
        let others = self.suite.iter().flat_map(|suite| &suite.others);
        let all =
            others.map(|test| &test.census).chain([&self.census]).chain(self.later.as_deref());
        unused::notes(&all.collect::<Vec<_>>())
    }

    /// This run, and those of the system's other tests.
    pub fn with_other_tests(&self) -> impl Iterator<Item = &Run> {
        let others = self.suite.iter().flat_map(|suite| &suite.others);
        std::iter::once(&self.run).chain(others.map(|test| &test.run))
    }
}
