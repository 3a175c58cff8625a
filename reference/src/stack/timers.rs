//! Signals that a role gets when their time has come.

use std::collections::BTreeMap;

use holdover_model::role::Signal;

use holdover_engine::time::{Instant, sleep_until};

/// What is armed, and when it is due.
#[derive(Default)]
pub(super) struct Timers(BTreeMap<Signal, Instant>);

impl Timers {
    /// Arming a signal that is armed already moves it.
    pub(super) fn arm(&mut self, signal: Signal, due: Instant) {
        self.0.insert(signal, due);
    }

    /// The next signal, as soon as it is due; never, if there is none.
    pub(super) async fn next(&mut self) -> Signal {
        let Some((signal, due)) = self.0.iter().min_by_key(|(_, due)| **due) else {
            return std::future::pending().await;
        };
        let (signal, due) = (signal.clone(), *due);
        sleep_until(due).await;
        self.0.remove(&signal);
        signal
    }
}
