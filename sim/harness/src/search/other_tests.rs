//! What the other tests of this process have shown about its statics.
//!
//! The first test that fills a table of keys in a `static` sees two runs differ. Later ones find it full, and see nothing.
//! Tests also run side by side, so a test that asks waits for the first runs that others are making just then.

use std::collections::BTreeSet;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

static STATE: Mutex<State> =
    Mutex::new(State { has_statics: false, next: 0, open: BTreeSet::new() });
static CHANGED: Condvar = Condvar::new();

struct State {
    has_statics: bool,
    /// The number of the next [`FirstRuns`], and those of the ones that exist.
    next: u64,
    open: BTreeSet<u64>,
}

fn state() -> MutexGuard<'static, State> {
    STATE.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Exists while a test repeats a plan, until it has compared the runs.
pub(crate) struct FirstRuns(u64);

impl FirstRuns {
    pub(crate) fn begin() -> Self {
        let mut state = state();
        let number = state.next;
        state.next += 1;
        state.open.insert(number);
        Self(number)
    }
}

impl Drop for FirstRuns {
    fn drop(&mut self) {
        state().open.remove(&self.0);
        CHANGED.notify_all();
    }
}

/// Records that two runs of one plan have differed.
pub(crate) fn note_statics() {
    state().has_statics = true;
    CHANGED.notify_all();
}

/// Whether that has happened in any test. Another may be waiting for the caller, so this waits at most for `patience`.
pub(super) fn have_shown_statics(patience: Duration) -> bool {
    let state = state();
    let next = state.next;
    let is_open = |state: &mut State| {
        !state.has_statics && state.open.first().is_some_and(|first| *first < next)
    };
    let waited = CHANGED.wait_timeout_while(state, patience, is_open);
    waited.unwrap_or_else(PoisonError::into_inner).0.has_statics
}
