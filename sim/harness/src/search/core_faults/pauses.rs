//! The lengths of the pauses that are tried at every site.

/// Faults on programs outlast this common lease duration even if no probe observes a lease.
pub(in crate::search) const ASSUMED_LEASE_US: u64 = 30_000_000;

/// Shorter waits are the intervals of polls and timers, not timeouts.
const TIMEOUT_US_MIN: u64 = 1_000_000;

/// A configured timeout is a multiple of this, less the time that the program took to start waiting.
const ROUND_US: u64 = 500_000;
const LATE_START_US: u64 = 25_000;

/// Pause durations, derived from a system's timeouts.
#[derive(Clone)]
#[expect(clippy::struct_field_names, reason = "names end with their unit")]
pub(in crate::search) struct Pauses {
    /// Long enough for other hosts to act, but well within the lease.
    pub(super) short_us: u64,
    /// Just past each timeout that the other two do not already fit, shortest first.
    pub(super) past_timeouts_us: Vec<u64>,
    /// Longer than every timeout.
    pub(in crate::search) long_us: u64,
}

impl Pauses {
    /// `waits_us` are the programs' waits, and `leases_us` timeouts that no timer shows.
    pub(in crate::search) fn new(
        waits_us: impl Iterator<Item = u64>,
        leases_us: &[u64],
        short_us: u64,
        long_us: u64,
    ) -> Self {
        // An event loop's other waits are the gaps between two of its timers.
        let rounded = waits_us.filter_map(|us| {
            Some(us.next_multiple_of(ROUND_US)).filter(|round| round - us <= LATE_START_US)
        });
        let mut timeouts_us: Vec<_> =
            rounded.filter(|us| *us >= TIMEOUT_US_MIN).chain(leases_us.iter().copied()).collect();
        timeouts_us.sort_unstable();
        let is_just_past =
            |pause_us: u64, us: u64| (us + us / 16..=us + us / 2).contains(&pause_us);
        let mut past_timeouts_us = Vec::new();
        // From the longest down, so that one pause serves several similar timeouts.
        for us in timeouts_us.into_iter().rev() {
            let pause_us = (us + us / 6).next_multiple_of(100_000);
            let is_served =
                past_timeouts_us.iter().chain([&short_us]).any(|known| is_just_past(*known, us));
            if pause_us < long_us && !is_served {
                past_timeouts_us.push(pause_us);
            }
        }
        past_timeouts_us.reverse();
        Self { short_us, past_timeouts_us, long_us }
    }

    /// A duration well within a timeout, unless the short pause is.
    pub(super) fn within_us(&self, timeout_us: u64) -> Option<u64> {
        let within_us = (timeout_us - timeout_us / 5).next_multiple_of(100_000);
        (timeout_us + LATE_START_US >= TIMEOUT_US_MIN && within_us < self.short_us)
            .then_some(within_us)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_timeout_has_a_pause_just_past_it() {
        let millis = [200, 1_000, 4_137, 5_000, 9_998, 10_000, 11_000, 70_000];
        let waits_us = millis.into_iter().map(|ms| ms * 1_000);
        let pauses = Pauses::new(waits_us, &[30_000_000], 7_000_000, 105_000_000);
        // The short pause is just past 5 s, and one pause is just past both 10 s and 11 s.
        assert_eq!(pauses.past_timeouts_us, [1_200_000, 12_900_000, 35_000_000, 81_700_000]);
    }

    #[test]
    fn only_a_timeout_below_the_short_pause_gets_a_delay_within_it() {
        let pauses = Pauses::new([].into_iter(), &[], 7_500_000, 45_000_000);
        let delays_us = [100_000, 4_999_000, 10_000_000].map(|us| pauses.within_us(us));
        assert_eq!(delays_us, [None, Some(4_000_000), None]);
    }

    #[test]
    fn no_pause_outlasts_the_longest_fault() {
        let pauses = Pauses::new([2_000_000, 60_000_000].into_iter(), &[], 1_000_000, 5_000_000);
        assert_eq!(pauses.past_timeouts_us, [2_400_000]);
    }
}
