//! Recognises the benchmark with which .NET compares `getcpu` to thread-local storage.
//!
//! It doubles a loop until that takes more than a microsecond, but computing takes no time. The clock
//! readings of such a thread therefore take a nanosecond longer. Those of other threads must not,
//! because saved plans depend on them.
//!
//! Tested with .NET 10 on x86-64.

use crate::machine::clock::STEP_NS;

/// The numbers of `getcpu` calls between the benchmark's first clock readings.
const BURSTS: [u64; 3] = [16, 32, 64];

#[derive(Clone, Copy, Default)]
pub(crate) struct SpeedCheck {
    /// The thread's latest bursts, oldest first. They stop changing once they match.
    bursts: [u64; 3],
}

impl SpeedCheck {
    /// Counts a call of `getcpu`.
    pub(crate) fn count(&mut self, has_read_clock: bool) {
        if self.bursts != BURSTS {
            let [oldest, previous, current] = self.bursts;
            self.bursts = if has_read_clock {
                [previous, current, 1]
            } else {
                [oldest, previous, current + 1]
            };
        }
    }

    /// The duration of one of the thread's clock readings.
    pub(crate) fn reading_ns(&self) -> u64 {
        STEP_NS + u64::from(self.bursts == BURSTS)
    }
}
