//! A role's timers.

use std::collections::BTreeMap;

use holdover_model::role::Signal;

use holdover_engine::time::{Instant, sleep_until};

/// Armed signals and their deadlines.
#[derive(Default)]
pub(super) struct Timers(BTreeMap<Signal, Instant>);

impl Timers {
    /// Arms a signal, replacing any earlier deadline.
    pub(super) fn arm(&mut self, signal: Signal, due: Instant) {
        self.0.insert(signal, due);
    }

    /// Waits for the next signal to become due, or forever if none is armed.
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
