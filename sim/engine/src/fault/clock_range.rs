//! How far faults have moved the wall clocks.

use std::time::Duration;

use super::{ClockRange, Fault};

/// The range of a run with these faults.
pub(crate) fn clock_range(duration: Duration, faults: impl Iterator<Item = Fault>) -> ClockRange {
    let mut range = ClockRange::shifted(0, duration);
    for fault in faults {
        let by_us = match fault {
            Fault::ClockStep { by_us, .. } => by_us,
            Fault::ClockDrift { ppm, for_us, .. } => {
                let lasted_s = Duration::from_micros(for_us).min(duration).as_secs() + 1;
                lasted_s.cast_signed().saturating_mul(ppm.into())
            }
            _ => continue,
        };
        let end = if by_us < 0 { &mut range.earliest_s } else { &mut range.latest_s };
        *end += by_us / 1_000_000 + by_us.signum();
    }
    range
}
