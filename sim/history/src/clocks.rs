//! How far faults have moved the wall clock of each host.

use std::collections::BTreeMap;

/// The steps and drifts of a run. Drifts add up without the engine's limit of a tenth to ten times the true rate.
#[derive(Clone, Default, Debug)]
pub struct WallClocks {
    changes: BTreeMap<String, Vec<ClockChange>>,
}

#[derive(Clone, Copy, Debug)]
struct ClockChange {
    at_ns: u64,
    step_us: i64,
    rate_ppm: i64,
}

impl WallClocks {
    /// Records that a host's clock was set forward, or back.
    pub fn step(&mut self, host: &str, at_ns: u64, step_us: i64) {
        self.add(host, ClockChange { at_ns, step_us, rate_ppm: 0 });
    }

    /// Records that a host's clock runs this much faster than before, or slower.
    pub fn change_rate(&mut self, host: &str, at_ns: u64, rate_ppm: i64) {
        self.add(host, ClockChange { at_ns, step_us: 0, rate_ppm });
    }

    fn add(&mut self, host: &str, change: ClockChange) {
        self.changes.entry(host.into()).or_default().push(change);
    }

    /// How far a host's clock is ahead of the true time at some moment of the run.
    pub(crate) fn offset_ms(&self, host: &str, at_ns: u64) -> i64 {
        self.offset_us(host, at_ns) / 1_000
    }

    pub(crate) fn offset_us(&self, host: &str, at_ns: u64) -> i64 {
        let changes = self.changes.get(host).into_iter().flatten();
        let offsets_us = changes.filter_map(|change| {
            let lasted_ms = (at_ns.checked_sub(change.at_ns)? / 1_000_000).cast_signed();
            Some(change.step_us.saturating_add(lasted_ms.saturating_mul(change.rate_ppm) / 1_000))
        });
        offsets_us.fold(0, i64::saturating_add)
    }
}

#[cfg(test)]
mod tests {
    use super::WallClocks;

    #[test]
    fn an_offset_has_the_earlier_steps_and_drifts_of_its_host() {
        let mut clocks = WallClocks::default();
        clocks.step("web", 1_000_000_000, -2_000_000);
        clocks.change_rate("web", 10_000_000_000, 300_000);
        clocks.change_rate("web", 20_000_000_000, -300_000);
        let offsets_ms =
            [0, 1, 15, 20, 60].map(|at_s| clocks.offset_ms("web", at_s * 1_000_000_000));
        assert_eq!(offsets_ms, [0, -2_000, -500, 1_000, 1_000]);
        assert_eq!(clocks.offset_ms("db", 60_000_000_000), 0);
    }
}
