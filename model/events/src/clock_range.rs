//! The times that a run's wall clocks can have shown.

use std::time::Duration;

/// The readings that the wall clocks of a run can have had, in seconds after its start time.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ClockRange {
    /// It is negative after a step back.
    pub earliest_s: i64,
    /// The duration of the run, and all gains of its clocks.
    pub latest_s: i64,
}

impl ClockRange {
    /// The range of a fault-free run whose clocks were set at its start. Some may be exempt from a
    /// step back.
    pub fn shifted(by_us: i64, duration: Duration) -> Self {
        let offset_s = by_us / 1_000_000;
        let latest_s = offset_s.max(0).saturating_add_unsigned(duration.as_secs());
        Self { earliest_s: offset_s, latest_s }
    }
}
