//! A progress counter for watchdog threads.
//!
//! Code that never awaits blocks the engine's thread, so only another thread can report it.

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, RwLock};

/// Held for reading during [`Pulse::unwatched`].
static SLOW_SETUP: RwLock<()> = RwLock::new(());

/// A counter that advances whenever a host or one of its tasks runs. A watchdog thread can read it
/// to detect a hang.
#[derive(Debug, Default)]
pub struct Pulse {
    beats: AtomicU64,
    host: AtomicUsize,
    is_watched: AtomicBool,
    hosts: Mutex<Vec<Arc<str>>>,
    followed: Mutex<Option<Arc<Self>>>,
}

/// Ends a period of [`Pulse::watch`] when it is dropped.
#[doc(hidden)]
pub struct Watched {
    pulse: Arc<Pulse>,
    was_watched: bool,
}

impl Drop for Watched {
    fn drop(&mut self) {
        self.pulse.is_watched.store(self.was_watched, Ordering::Relaxed);
    }
}

impl Pulse {
    /// The pulse of a thread that builds a system, and so has no world yet.
    #[doc(hidden)]
    pub fn of_setup() -> Arc<Self> {
        Arc::new(Self { is_watched: true.into(), ..Self::default() })
    }

    /// Begins a period in which the code under test may run. Outside those, a lack of beats is no hang: holdover is
    /// comparing runs, which takes as long as the data demands.
    #[doc(hidden)]
    #[must_use]
    pub fn watch(self: Arc<Self>) -> Watched {
        let was_watched = self.is_watched.load(Ordering::Relaxed);
        self.is_watched.store(true, Ordering::Relaxed);
        Watched { pulse: self, was_watched }
    }

    /// Returns whether this world, or the one for which it waits, is in such a period.
    #[doc(hidden)]
    pub fn is_watched(&self) -> bool {
        self.is_watched.load(Ordering::Relaxed)
            || self.followed().is_some_and(|other| other.is_watched())
    }

    /// Returns the current count.
    pub fn beats(&self) -> u64 {
        self.beats.load(Ordering::Relaxed) + self.followed().map_or(0, |other| other.beats())
    }

    /// Reports the progress of another world for as long as this one waits for it.
    #[doc(hidden)]
    pub fn follow(&self, other: Option<Arc<Self>>) {
        *self.followed.lock().expect("the lock is never poisoned") = other;
    }

    fn followed(&self) -> Option<Arc<Self>> {
        self.followed.lock().expect("the lock is never poisoned").clone()
    }

    /// Returns the host that ran last, if any.
    pub fn host(&self) -> Option<Arc<str>> {
        if let Some(other) = self.followed().filter(|other| other.is_watched()) {
            return other.host();
        }
        let hosts = self.hosts.lock().expect("the lock is never poisoned");
        if self.beats() == 0 { None } else { hosts.get(self.host.load(Ordering::Relaxed)).cloned() }
    }

    /// Runs a slow setup step that has limits of its own, such as creating a database.
    #[doc(hidden)]
    pub fn unwatched<T>(step: impl FnOnce() -> T) -> T {
        let _running = SLOW_SETUP.read();
        step()
    }

    /// Returns whether the world has not started and may be waiting for such a step.
    #[doc(hidden)]
    pub fn awaits_setup(&self) -> bool {
        self.beats() == 0 && SLOW_SETUP.try_write().is_err()
    }

    pub(super) fn add_host(&self, name: Arc<str>) {
        self.hosts.lock().expect("the lock is never poisoned").push(name);
    }

    pub(super) fn enter(&self, host: usize) {
        self.host.store(host, Ordering::Relaxed);
        self.beat();
    }

    /// Only the world's own thread calls this, so no increment can be lost.
    pub(super) fn beat(&self) {
        self.beats.store(self.beats.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
    }
}
