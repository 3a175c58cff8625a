//! Results that take runs of their own, and that many runs need.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::world::Pulse;

/// Random workloads rarely repeat, so later entries are forgotten beyond this number by default.
const ENTRIES_MAX: usize = 1024;

/// A cache, which clones share. An entry depends only on its key.
pub struct Memo<T> {
    entries: Arc<Mutex<Vec<Arc<Entry<T>>>>>,
    entries_max: usize,
}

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
        Self::with_limit(ENTRIES_MAX)
    }
}

impl<T> Clone for Memo<T> {
    fn clone(&self) -> Self {
        Self { entries: Arc::clone(&self.entries), entries_max: self.entries_max }
    }
}

impl<T> Memo<T> {
    /// Creates a cache that keeps its first `entries_max` entries, and its latest.
    pub fn with_limit(entries_max: usize) -> Self {
        Self { entries: Arc::default(), entries_max }
    }

    /// Returns a result, which the first caller makes. Meanwhile each caller's `pulse` follows the one
    /// that `make` receives, so a watchdog sees the progress or the hang.
    pub fn get(&self, key: String, pulse: &Pulse, make: impl FnOnce(&Pulse) -> T) -> Arc<T> {
        let entry = {
            let mut entries = lock(&self.entries);
            entries.iter().find(|entry| entry.key == key).cloned().unwrap_or_else(|| {
                let (running, pulse, result) = Default::default();
                let entry = Arc::new(Entry { key, running, pulse, result });
                entries.truncate(self.entries_max);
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
        lock(&self.entries).iter().filter_map(result).collect()
    }
}
