//! Runs in which a program is replayed from an earlier run, for as long as it gets the same inputs.
//!
//! Such a run has the usual result, unless a program turns out not to be deterministic. It is then repeated, so
//! only a caller that can repeat its run may ask for lazy hosts.

use std::time::Duration;

use super::any::AnySystem;
pub(crate) use super::boots::Laziness;
use super::boots::LazyRun;
use crate::plan::Plan;
use crate::world::World;

/// The permission for the hosts of one world to be lazy, or its absence.
#[derive(Clone, Default)]
pub(crate) struct LazyHosts(Option<LazyRun>);

impl LazyHosts {
    /// No source line may be read in that world.
    pub(crate) fn attach(&self, world: &mut World) {
        if let Some(run) = &self.0 {
            run.attach(world);
        }
    }

    /// The real time that the run would have taken in addition. It is complete once its world has been dropped.
    pub(crate) fn saved_time(&self) -> Duration {
        self.0.as_ref().map_or(Duration::ZERO, LazyRun::saved_time)
    }
}

impl AnySystem {
    /// Calls `run`, which makes one run of `plan` and attaches its argument. It may be called a second time.
    pub(crate) fn with_lazy_hosts<T>(
        &self,
        plan: &Plan,
        laziness: Laziness,
        mut run: impl FnMut(LazyHosts) -> T,
    ) -> T {
        let lazy = self.lazy_hosts(plan, laziness);
        let result = run(lazy.clone());
        if lazy.0.is_some_and(|lazy| lazy.has_lapsed()) {
            run(LazyHosts::default())
        } else {
            result
        }
    }

    /// Lets later runs replay a run whose programs really run, and which therefore needs no second attempt.
    pub(crate) fn record_hosts(&self, plan: &Plan) -> LazyHosts {
        self.lazy_hosts(plan, Laziness::Recorded)
    }

    fn lazy_hosts(&self, plan: &Plan, laziness: Laziness) -> LazyHosts {
        let boots = self.settings.boots.as_ref().filter(|_| self.boot_seed(plan).is_some());
        LazyHosts(boots.and_then(|boots| boots.begin_lazy_run(laziness)))
    }

    /// Lets lazy hosts use the preparation of an earlier sweep. The first call must come from the first run, whose
    /// digest so far shows whether the system has changed. Later calls do nothing.
    pub(crate) fn load_recordings(&self, digest: &[u8; 32]) {
        if let Some(boots) = &self.settings.boots
            && boots.spans_sweeps
        {
            boots.cache.load_recordings(digest);
        }
    }

    /// Keeps the runs with [`Laziness::Shared`] for the next sweep.
    pub(crate) fn save_recordings(&self) {
        if let Some(boots) = &self.settings.boots {
            boots.cache.save_recordings();
        }
    }
}
