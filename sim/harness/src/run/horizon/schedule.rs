//! The times to which a run skips.

use std::ops::Range;
use std::time::Duration;

const MINUTE: Duration = Duration::from_secs(60);

pub(super) const HOUR: Duration = Duration::from_secs(3_600);

/// The longest wait for a late recovery. TCP's keepalive, after two hours, would hide a missing timeout.
pub(super) const RECOVERY_MAX: Duration = Duration::from_mins(105);

/// The stops, in minutes. They follow the usual delays closely, and the last lets a job pass two queues.
const STOPS_MIN: [u32; 12] = [1, 3, 6, 11, 17, 33, 66, 100, 250, 730, 1_450, 1_451];

/// A poller may act only on every tenth tick, as kombu does for its visibility timeout of an hour.
const TICKS: u32 = 10;
const TICKS_FROM_MIN: u32 = 68;
const TICK: Duration = Duration::from_secs(12);

/// Stops are counted from a multiple of this, so that runs share the boot images of their commands.
const GRID_S: u64 = 256;

/// Lets a delay of whole minutes end, and lies just before a point at which programs start.
const OFFSET: Duration = Duration::from_millis(31_700);

fn origin(now: Duration) -> Duration {
    Duration::from_secs(now.as_secs() / GRID_S * GRID_S) + OFFSET
}

/// The time of the extra ticks among the [`stops`].
pub(super) fn extra_ticks(now: Duration) -> Range<Duration> {
    let first = origin(now) + TICKS_FROM_MIN * MINUTE;
    first..first + TICKS * TICK
}

/// The stops of a run whose final checks end at `now`.
pub(super) fn stops(now: Duration) -> Vec<Duration> {
    let origin = origin(now);
    let ticks = (0..TICKS).map(|tick| TICKS_FROM_MIN * MINUTE + tick * TICK);
    let delays = STOPS_MIN.into_iter().map(|minutes| minutes * MINUTE).chain(ticks);
    let mut stops: Vec<_> = delays.map(|delay| origin + delay).filter(|stop| *stop > now).collect();
    stops.sort_unstable();
    stops
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::reach::HORIZON;

    #[test]
    fn every_run_looks_a_day_ahead_and_has_ten_ticks_after_an_hour() {
        for now in (0..1_000).map(Duration::from_secs) {
            let stops = stops(now);
            assert!(stops[0] > now && stops[stops.len() - 2] >= now + HORIZON);
            let window = now + 60 * MINUTE..now + RECOVERY_MAX;
            assert!(stops.iter().filter(|stop| window.contains(*stop)).count() > 10);
        }
    }
}
