//! The results of reference runs, which many runs of a sweep share.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use holdover::world::Pulse;

use crate::discovery::Solo;

const RUN_TIME_MAX: Duration = Duration::from_secs(1800);

/// Random workloads rarely repeat, so later runs are not kept beyond this number.
const CACHED_MAX: usize = 4096;

pub(super) struct RunCache<T>(Mutex<BTreeMap<String, Option<T>>>);

impl<T: Clone + Send + 'static> RunCache<T> {
    pub(super) fn new() -> Self {
        Self(Mutex::default())
    }

    /// The result of `client` in `run`, unless that fails. The caller's `pulse` follows the run.
    pub(super) fn get<F: Future<Output = Result<T, String>> + 'static>(
        &self,
        key: String,
        pulse: &Arc<Pulse>,
        mut run: Solo<'_>,
        client: impl Fn() -> F + Clone + Send + Sync + 'static,
    ) -> Option<T> {
        let cache = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = cache().get(&key) {
            return known.clone();
        }
        let (follower, prepare) = (Arc::clone(pulse), run.prepare);
        run.within = RUN_TIME_MAX;
        run.prepare = Box::new(move |world| {
            follower.follow(Some(world.pulse()));
            prepare(world);
        });
        let result = run.run(client).flatten().ok();
        pulse.follow(None);
        let mut cache = cache();
        if cache.len() < CACHED_MAX {
            cache.insert(key, result.clone());
        }
        result
    }
}
