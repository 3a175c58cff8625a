//! Simulated time for code that polls the clock in a loop.
//!
//! Computation takes no simulated time, so such a loop would never end. After many reads at one instant, reading starts
//! to cost time. The cost grows slowly: a long wait stays cheap, and a batch job that timestamps its items is barely
//! delayed.

const FREE_READS: u64 = 10_000;
const READS_PER_STEP: u64 = 1_000;
const STEP_GROWTH_NS: u64 = 10_000;
/// About 75 simulated minutes. A loop that outlasts them is left to the watchdog.
const STEPS_MAX: u64 = 30_000;
/// Pauses are rounded up to microseconds on a clock that may drift.
const ROUNDING_NS: u64 = 2_000;

/// A host's clock reads since time last passed for any other reason.
#[derive(Default)]
pub(super) struct ClockPolling {
    reads: u64,
    /// The monotonic time that the reads themselves account for.
    until_ns: u64,
}

impl ClockPolling {
    /// Counts a read, and returns how long the reader has to pause, if at all.
    pub(super) fn count(
        &mut self,
        now_ns: u64,
        is_by_program: impl FnOnce() -> bool,
    ) -> Option<u64> {
        if now_ns > self.until_ns.saturating_add(ROUNDING_NS) {
            *self = Self { reads: 0, until_ns: now_ns };
        }
        if self.reads >= FREE_READS && !is_by_program() {
            return None;
        }
        self.reads += 1;
        let charged = self.reads.checked_sub(FREE_READS)?;
        let step = charged / READS_PER_STEP;
        (charged.is_multiple_of(READS_PER_STEP) && (1..=STEPS_MAX).contains(&step)).then(|| {
            self.until_ns = now_ns.saturating_add(step * STEP_GROWTH_NS);
            step * STEP_GROWTH_NS
        })
    }
}
