//! How far the passing of time and clock faults have moved the wall clocks of a run.

use std::time::Duration;

use super::Fault;

/// The readings that the wall clocks of a run can have had, in seconds after its start time.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ClockRange {
    /// It is negative after a step back.
    pub earliest_s: i64,
    /// The duration of the run, and all gains of its clocks.
    pub latest_s: i64,
}

fn seconds(duration: Duration) -> i64 {
    duration.as_secs().try_into().unwrap_or(i64::MAX)
}

impl ClockRange {
    /// The range of a fault-free run whose clocks were set at its start. Some may be exempt from a
    /// step back.
    pub fn shifted(by_us: i64, duration: Duration) -> Self {
        let offset_s = by_us / 1_000_000;
        Self { earliest_s: offset_s, latest_s: offset_s.max(0).saturating_add(seconds(duration)) }
    }

    /// The range of a run with these faults.
    pub(crate) fn of(duration: Duration, faults: impl Iterator<Item = Fault>) -> Self {
        let mut range = Self::shifted(0, duration);
        for fault in faults {
            let by_us = match fault {
                Fault::ClockStep { by_us, .. } => by_us,
                Fault::ClockDrift { ppm, for_us, .. } => {
                    let lasted_s = seconds(Duration::from_micros(for_us).min(duration)) + 1;
                    lasted_s.saturating_mul(ppm.into())
                }
                _ => continue,
            };
            let end = if by_us < 0 { &mut range.earliest_s } else { &mut range.latest_s };
            *end += by_us / 1_000_000 + by_us.signum();
        }
        range
    }
}
