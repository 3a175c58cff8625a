//! The work that a sweep does beside its counted runs, so that its progress can name that work and leave it out of estimates.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::time::Instant;

/// Later kinds are named first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Chore {
    Reference,
    Confirmation,
}

/// Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct Chores(Arc<Mutex<State>>);

#[derive(Default)]
struct State {
    active: Vec<Chore>,
    /// Since when some chore has been active.
    busy_since: Option<Instant>,
    earlier_time: Duration,
}

/// A chore, until it is dropped.
pub(crate) struct Active<'a>(&'a Chores, Chore);

impl Chores {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[must_use]
    pub(crate) fn begin(&self, chore: Chore) -> Active<'_> {
        let mut state = self.lock();
        state.active.push(chore);
        state.busy_since.get_or_insert_with(Instant::now);
        Active(self, chore)
    }

    pub(crate) fn describe(&self) -> Option<&'static str> {
        Some(match self.lock().active.iter().max()? {
            Chore::Reference => "making a fault-free run to compare with",
            Chore::Confirmation => "confirming a failure",
        })
    }

    /// The real time during which any chore was active.
    pub(crate) fn time(&self) -> Duration {
        let state = self.lock();
        state.earlier_time + state.busy_since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

impl Drop for Active<'_> {
    fn drop(&mut self) {
        let mut state = self.0.lock();
        if let Some(index) = state.active.iter().position(|chore| *chore == self.1) {
            state.active.remove(index);
        }
        if state.active.is_empty()
            && let Some(since) = state.busy_since.take()
        {
            state.earlier_time += since.elapsed();
        }
    }
}
