//! Results that take runs of their own, and that many runs need.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::world::Pulse;

/// Random workloads rarely repeat, so later entries are forgotten beyond this number.
const ENTRIES_MAX: usize = 1024;

/// A cache, which clones share. An entry depends only on its key.
pub(crate) struct Memo<T>(Arc<Mutex<Vec<Arc<Entry<T>>>>>);

struct Entry<T> {
    key: String,
    /// Held while the runs are made.
    running: Mutex<()>,
    /// Follows those runs.
    pulse: Arc<Pulse>,
    result: Mutex<Option<Arc<T>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<T> Default for Memo<T> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<T> Clone for Memo<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> Memo<T> {
    /// Returns a result, which the first caller makes. Meanwhile each caller's `pulse` follows the one
    /// that `make` receives, so a watchdog sees the progress or the hang.
    pub(crate) fn get(&self, key: String, pulse: &Pulse, make: impl FnOnce(&Pulse) -> T) -> Arc<T> {
        let entry = {
            let mut entries = lock(&self.0);
            entries.iter().find(|entry| entry.key == key).cloned().unwrap_or_else(|| {
                let (running, pulse, result) = Default::default();
                let entry = Arc::new(Entry { key, running, pulse, result });
                entries.truncate(ENTRIES_MAX);
                entries.push(Arc::clone(&entry));
                entry
            })
        };
        pulse.follow(Some(Arc::clone(&entry.pulse)));
        let _running = lock(&entry.running);
        let known = lock(&entry.result).clone();
        let result = known.unwrap_or_else(|| Arc::new(make(&entry.pulse)));
        *lock(&entry.result) = Some(Arc::clone(&result));
        pulse.follow(None);
        result
    }

    /// The finished results with their keys, in the order in which they were first requested.
    pub(super) fn results(&self) -> Vec<(String, Arc<T>)> {
        let result =
            |entry: &Arc<Entry<T>>| Some((entry.key.clone(), lock(&entry.result).clone()?));
        lock(&self.0).iter().filter_map(result).collect()
    }
}
