//! The clocks of a host, derived from world time.
//!
//! A host has a monotonic clock (`Instant`), which only the engine advances, and a wall clock. All
//! clock faults are applied here.
//!
//! Drift affects the oscillator, and so both clocks. A step affects only the wall clock.
//! Conversions use integer arithmetic, so they round-trip exactly.
//!
//! Deadlines use [`MachineClock::monotonic_ns`], which starts at zero and continues across reboots.
//! Programs see it relative to an origin that differs for each host and boot.

use std::ops::Range;
use std::time::Duration;

use holdover_events::lease::Timestamp;
use tokio::time::Instant;

/// The default wall-clock time of every host at the start of a run: 2026-01-01T00:00:00Z.
pub const START_UNIX_NS: u64 = 1_767_225_600_000_000_000;

/// The years 1971 to 2199. Hosts have booted after 1970, and signed nanoseconds last until 2262.
#[doc(hidden)]
pub const START_TIMES_UNIX_S: Range<u64> = 31_536_000..7_258_118_400;

/// Rates are in parts per million.
const MILLION: i64 = 1_000_000;

/// The bounds on combined drift: from a tenth of the true rate to ten times it.
const DRIFT_PPM: std::ops::RangeInclusive<i64> = -900_000..=9_000_000;

const SECOND_NS: u64 = 1_000_000_000;

/// The first host's uptime at the start of a run, and the increase for each further host.
///
/// Uptimes do not depend on the seed: an `Instant` in a static would carry it into other runs.
const FIRST_UPTIME_NS: u64 = 1_000_000 * SECOND_NS;
const UPTIME_PER_HOST_NS: u64 = 10_000 * SECOND_NS;

/// The clocks of a machine. They outlive its crashes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct MachineClock {
    /// The world time of the last rate change.
    since_ns: u64,
    /// The oscillator's reading at `since_ns`.
    reading_ns: u64,
    /// The fractional part of that reading, in millionths of a nanosecond.
    fraction: i64,
    /// The sum of all active drifts.
    drift_ppm: i64,
    /// The sum of all wall-clock steps.
    stepped_ns: i64,
    /// The total time spent suspended.
    suspended_ns: u64,
    /// The oscillator's reading at the start of the current suspension.
    stops_at_ns: u64,
    host: u64,
    reboots: u64,
    origin: Origin,
}

/// A machine's clocks when the first process of this boot started.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_field_names, reason = "names end with their unit")]
struct Origin {
    uptime_ns: u64,
    monotonic_ns: u64,
    suspended_ns: u64,
}

impl MachineClock {
    pub(super) fn of(host: usize) -> Self {
        let host = host as u64;
        let uptime_ns = FIRST_UPTIME_NS + host * UPTIME_PER_HOST_NS;
        Self { host, origin: Origin { uptime_ns, ..Origin::default() }, ..Self::default() }
    }

    /// Restarts the uptime, at a boot duration between 20 and 60 seconds.
    pub(super) fn reboot(&mut self, now_ns: u64) {
        self.reboots += 1;
        self.origin = Origin {
            uptime_ns: (20 + (7 * self.host + 24 * self.reboots) % 41) * SECOND_NS,
            monotonic_ns: self.monotonic_ns(now_ns),
            suspended_ns: self.suspended_ns,
        };
    }

    /// The reading of `CLOCK_MONOTONIC`.
    pub(super) fn uptime(&self, now_ns: u64) -> Duration {
        let elapsed_ns = self.monotonic_ns(now_ns) - self.origin.monotonic_ns;
        Duration::from_nanos(self.origin.uptime_ns) + Duration::from_nanos(elapsed_ns)
    }

    /// The reading of `CLOCK_BOOTTIME`, which includes suspensions.
    pub(super) fn boot_time(&self, now_ns: u64) -> Duration {
        self.uptime(now_ns) + Duration::from_nanos(self.suspended_ns - self.origin.suspended_ns)
    }

    /// Converts a reading of `CLOCK_MONOTONIC` to a deadline.
    pub(super) fn deadline_ns(&self, uptime: Duration) -> u64 {
        let elapsed = uptime.saturating_sub(Duration::from_nanos(self.origin.uptime_ns));
        self.origin.monotonic_ns.saturating_add(nanoseconds(elapsed))
    }

    /// Marks the last world time that the process can have observed before a suspension.
    pub(super) fn mark_suspension(&mut self, now_ns: u64) {
        self.stops_at_ns = self.oscillator_ns(now_ns);
    }

    /// Removes the time since [`mark_suspension`](Self::mark_suspension) from the monotonic clock.
    pub(super) fn resume(&mut self, now_ns: u64) {
        self.suspended_ns += self.oscillator_ns(now_ns).saturating_sub(self.stops_at_ns);
    }

    /// The effective drift, which is negative for a slow clock.
    fn rate_ppm(&self) -> i64 {
        self.drift_ppm.clamp(*DRIFT_PPM.start(), *DRIFT_PPM.end())
    }

    /// The oscillator's gain on world time since the last rate change, in millionths of a
    /// nanosecond.
    fn gain(&self, now_ns: u64) -> i128 {
        let elapsed_ns = now_ns - self.since_ns;
        i128::from(self.fraction) + i128::from(elapsed_ns) * i128::from(self.rate_ppm())
    }

    /// The monotonic reading at `now_ns`, which must not precede the last rate change.
    pub(super) fn monotonic_ns(&self, now_ns: u64) -> u64 {
        self.oscillator_ns(now_ns) - self.suspended_ns
    }

    fn oscillator_ns(&self, now_ns: u64) -> u64 {
        let true_ns = self.reading_ns + (now_ns - self.since_ns);
        if self.drift_ppm == 0 {
            return true_ns;
        }
        let gained_ns = self.gain(now_ns).div_euclid(i128::from(MILLION));
        u64::try_from(i128::from(true_ns) + gained_ns).unwrap_or(u64::MAX)
    }

    /// The first world time at which the monotonic clock reaches `monotonic_ns`.
    pub(super) fn world_ns(&self, monotonic_ns: u64) -> u64 {
        let oscillator_ns = monotonic_ns.saturating_add(self.suspended_ns);
        let Some(ahead_ns) = oscillator_ns.checked_sub(self.reading_ns) else {
            return self.since_ns;
        };
        if self.drift_ppm == 0 {
            return self.since_ns.saturating_add(ahead_ns);
        }
        let ahead = i128::from(ahead_ns) * i128::from(MILLION) - i128::from(self.fraction);
        let rate = i128::from(MILLION + self.rate_ppm());
        // Round up, so that a deadline never fires early.
        let takes_ns = (ahead + rate - 1).div_euclid(rate).max(0);
        self.since_ns.saturating_add(u64::try_from(takes_ns).unwrap_or(u64::MAX))
    }

    /// The wall-clock reading at `now_ns`.
    pub(super) fn wall(&self, start_unix_ns: u64, now_ns: u64) -> Timestamp {
        let unix_ns = start_unix_ns
            .saturating_add(self.oscillator_ns(now_ns))
            .saturating_add_signed(self.stepped_ns);
        Timestamp { unix_ns }
    }

    pub(super) fn step(&mut self, by_us: i64) {
        self.stepped_ns = self.stepped_ns.saturating_add(by_us.saturating_mul(1_000));
    }

    /// Moves both clocks forward at `now_ns`.
    pub(super) fn fast_forward(&mut self, now_ns: u64, by_ns: u64) {
        self.drift(now_ns, 0);
        self.reading_ns += by_ns;
    }

    /// Changes the rate of both clocks by `by_ppm`, starting at `now_ns`.
    pub(super) fn drift(&mut self, now_ns: u64, by_ppm: i64) {
        let reading_ns = self.oscillator_ns(now_ns);
        let fraction = self.gain(now_ns).rem_euclid(i128::from(MILLION));
        self.fraction = i64::try_from(fraction).expect("the remainder is below a million");
        self.reading_ns = reading_ns;
        self.since_ns = now_ns;
        self.drift_ppm = self.drift_ppm.saturating_add(by_ppm);
    }
}

/// The mapping between a runtime's clock and the machine's monotonic clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct BootClock {
    /// The runtime's clock at its creation.
    started: Instant,
    /// The machine's clock at that moment.
    started_at_ns: u64,
    /// The machine's clock when the runtime's was last advanced.
    reading_ns: u64,
}

impl BootClock {
    pub(super) fn new(started: Instant, monotonic_ns: u64) -> Self {
        Self { started, started_at_ns: monotonic_ns, reading_ns: monotonic_ns }
    }

    /// Returns how far the runtime's clock must advance to reach `monotonic_ns`.
    pub(super) fn advance_to(&mut self, monotonic_ns: u64) -> Duration {
        // A slow disk moves the runtime's clock ahead, and healing can thaw the host early.
        let behind_ns = monotonic_ns.saturating_sub(self.reading_ns);
        self.reading_ns += behind_ns;
        Duration::from_nanos(behind_ns)
    }

    /// Converts an instant of the runtime to the machine's monotonic time.
    pub(super) fn monotonic_ns(&self, instant: Instant) -> u64 {
        let elapsed = instant.saturating_duration_since(self.started).as_nanos();
        self.started_at_ns.saturating_add(u64::try_from(elapsed).unwrap_or(u64::MAX))
    }
}

#[doc(hidden)]
pub fn nanoseconds(duration: std::time::Duration) -> u64 {
    u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX)
}

/// Converts a fault's delay to nanoseconds, capped so that sums of many delays cannot overflow.
pub(super) fn capped_ns(delay_us: u64) -> u64 {
    delay_us.saturating_mul(1_000).min(u64::MAX >> 20)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::{Seed, between};

    #[test]
    fn a_clock_without_faults_matches_world_time() {
        let clock = MachineClock::default();
        assert_eq!(clock.monotonic_ns(1_234_567), 1_234_567);
        assert_eq!(clock.world_ns(1_234_567), 1_234_567);
        assert_eq!(clock.wall(START_UNIX_NS, 5).unix_ns, START_UNIX_NS + 5);
    }

    #[test]
    fn drift_accumulates_an_offset() {
        for (ppm, reading_ns) in [(200, 1_000_200_000), (-200, 999_800_000)] {
            let mut clock = MachineClock::default();
            clock.drift(0, ppm);
            assert_eq!(clock.monotonic_ns(1_000_000_000), reading_ns);
            clock.drift(1_000_000_000, -ppm);
            // The offset remains after the drift ends.
            assert_eq!(clock.monotonic_ns(2_000_000_000), reading_ns + 1_000_000_000);
        }
    }

    #[test]
    fn rate_changes_accumulate_no_rounding_error() {
        let mut clock = MachineClock::default();
        for now_ns in (0..1_000_000).step_by(2) {
            clock.drift(now_ns, if now_ns % 4 == 0 { 300_000 } else { -300_000 });
        }
        assert_eq!(clock.drift_ppm, 0);
        // It ran 300,000 ppm fast for half of the time.
        assert_eq!(clock.monotonic_ns(1_000_000), 1_150_000);
    }

    /// `world_ns` inverts `monotonic_ns` under any history of drifts.
    #[test]
    fn a_deadline_fires_as_soon_as_the_clock_reaches_it() {
        for seed in 0..300 {
            let mut random = Seed(seed).stream("clock");
            let mut draw = |min, max| between(&mut random, min, max);
            let (mut clock, mut now_ns) = (MachineClock::default(), 0);
            for _ in 0..20 {
                now_ns += draw(0, 10_000_000);
                let by_ppm = i64::try_from(draw(0, 2_000_000)).unwrap() - 1_000_000;
                let before_ns = clock.monotonic_ns(now_ns);
                clock.drift(now_ns, by_ppm);
                assert_eq!(clock.monotonic_ns(now_ns), before_ns, "seed {seed}");
                for _ in 0..20 {
                    let deadline_ns = before_ns + draw(1, 50_000_000);
                    let due_ns = clock.world_ns(deadline_ns);
                    assert!(clock.monotonic_ns(due_ns) >= deadline_ns, "seed {seed}");
                    assert!(clock.monotonic_ns(due_ns - 1) < deadline_ns, "seed {seed}");
                }
            }
        }
    }

    #[test]
    fn a_step_moves_the_wall_clock_only() {
        let mut clock = MachineClock::default();
        clock.step(-5_000);
        clock.step(1_000);
        assert_eq!(clock.wall(START_UNIX_NS, 0).unix_ns, START_UNIX_NS - 4_000_000);
        assert_eq!(clock.monotonic_ns(7), 7);
    }
}
