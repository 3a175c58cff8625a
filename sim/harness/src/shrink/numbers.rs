//! Smaller and rounder candidates for the numbers in a plan.

use serde_json::Value;

use crate::fault::{DiskFault, Fault, ProxyFaultKind, Trigger};
use crate::plan::Plan;
use crate::plan::data::{Kind, places};

/// The shortest duration tried. Going below a millisecond does not make a plan easier to read.
pub(super) const DURATION_US_MIN: u64 = 1_000;

/// The meaning of a number, which determines its simpler values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Meaning {
    /// A duration in microseconds, or a clock drift in parts per million.
    Size,
    /// A moment in microseconds since the start.
    Moment,
    /// A count that starts at one.
    Count,
    /// A percentage, for which 100 is simplest.
    Percent,
    /// A workload number with unknown meaning.
    Amount,
    /// A seed, of which only 0 and 1 have a simple meaning.
    Selector,
}

/// One number.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Number {
    pub(super) value: u64,
    pub(super) meaning: Meaning,
}

impl Number {
    /// The distance from the simplest value.
    pub(super) fn weight(self) -> u64 {
        match self.meaning {
            Meaning::Size | Meaning::Moment | Meaning::Count | Meaning::Amount => self.value,
            Meaning::Selector => self.value.min(2),
            Meaning::Percent => 100_u64.saturating_sub(self.value),
        }
    }

    /// Whether `value` is an amount short enough to minimise exactly instead of rounding.
    pub(super) fn is_exact(self, value: u64) -> bool {
        self.meaning == Meaning::Amount && value < 10_000
    }

    /// The values to try in its place, the simplest first.
    pub(super) fn simpler(self) -> Vec<u64> {
        let rounder = |min: u64| {
            let round = round().skip_while(|us| *us < min);
            let mut values: Vec<_> = round.take_while(|us| *us < self.value).collect();
            // Also try slightly smaller round values, in case all much smaller ones pass.
            let largest = values.last().copied().unwrap_or(0);
            let cut = [100, 1_000, 10_000, 100_000].map(|unit| self.value - self.value % unit);
            values
                .extend(cut.into_iter().rev().filter(|us| (largest + 1..self.value).contains(us)));
            values.dedup();
            values
        };
        match self.meaning {
            Meaning::Size => rounder(DURATION_US_MIN),
            Meaning::Moment | Meaning::Amount => {
                let min = if self.meaning == Meaning::Moment { DURATION_US_MIN } else { 1 };
                std::iter::once(0).chain(rounder(min)).take_while(|us| *us < self.value).collect()
            }
            Meaning::Selector => (0..self.value.min(2)).collect(),
            Meaning::Count => (1..self.value).collect(),
            Meaning::Percent => (self.value < 100).then_some(100).into_iter().collect(),
        }
    }
}

/// The sequence 1, 2, 5, 10, 20, 50 and so on.
fn round() -> impl Iterator<Item = u64> {
    (0..12).flat_map(|exponent| [1, 2, 5].map(|digit| digit * 10_u64.pow(exponent)))
}

/// The numbers of a plan in a fixed order: the faults' durations first, as they matter most.
pub(super) fn of(plan: &Plan, fixed: &[String]) -> Vec<Number> {
    let mut numbers = Vec::new();
    visit(&mut plan.clone(), fixed, &mut |number| numbers.push(*number));
    numbers
}

/// Sets the number with an index in that order.
pub(super) fn set(plan: &mut Plan, fixed: &[String], index: usize, value: u64) {
    let mut next = 0;
    visit(plan, fixed, &mut |number| {
        if next == index {
            number.value = value;
        }
        next += 1;
    });
}

type Visit<'a> = &'a mut dyn FnMut(&mut Number);

fn visit(plan: &mut Plan, fixed: &[String], each: Visit<'_>) {
    for planned in &mut plan.faults {
        visit_fault(&mut planned.fault, each);
    }
    for planned in &mut plan.faults {
        if let Trigger::At { at_us } | Trigger::After { at_us: Some(at_us) } = &mut planned.trigger
        {
            unsigned(at_us, Meaning::Moment, each);
        } else if let Some(nth) = planned.trigger.nth_mut() {
            unsigned(nth, Meaning::Count, each);
        }
    }
    for (place, _) in places(&plan.work, fixed).iter().filter(|(_, kind)| *kind == Kind::Number) {
        if let Some(number) = plan.work.pointer_mut(place) {
            visit_amount(number, each);
        }
    }
}

/// Fractions are shrunk in units of one over this number.
const PARTS: f64 = 1_000.0;

fn visit_amount(number: &mut Value, each: Visit<'_>) {
    let before = number.clone();
    if let Some(mut whole) = number.as_u64() {
        unsigned(&mut whole, Meaning::Amount, each);
        *number = whole.into();
    } else if let Some(negative) = number.as_i64() {
        let mut size = negative.unsigned_abs();
        unsigned(&mut size, Meaning::Amount, each);
        *number = i64::try_from(size).map_or(before, |size| (-size).into());
    } else if let Some(real) = number.as_f64() {
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
        let mut parts = (real.abs() * PARTS).ceil() as u64;
        let was = parts;
        unsigned(&mut parts, Meaning::Amount, each);
        #[expect(clippy::cast_precision_loss, reason = "it was made from a real number")]
        if parts != was {
            *number = (parts as f64 / PARTS * real.signum()).into();
        }
    }
}

fn visit_proxy(kind: &mut ProxyFaultKind, each: Visit<'_>) {
    let amount = |amount: &mut u16, min: u16, each: Visit<'_>| {
        let mut value = u64::from(*amount);
        unsigned(&mut value, Meaning::Amount, each);
        *amount = u16::try_from(value).unwrap_or(*amount).max(min);
    };
    match kind {
        ProxyFaultKind::Outage(outage) => {
            amount(&mut outage.attempts, 1, each);
            unsigned(&mut outage.for_us, Meaning::Size, each);
        }
        ProxyFaultKind::HoldRequest(for_us) => unsigned(for_us, Meaning::Size, each),
        ProxyFaultKind::EndStream(events) => amount(events, 0, each),
        _ => {
            if let Some(length) = kind.length_mut() {
                amount(length, 1, each);
            }
        }
    }
}

fn visit_fault(fault: &mut Fault, each: Visit<'_>) {
    let duration = |us: &mut u64, each: Visit<'_>| unsigned(us, Meaning::Size, each);
    match fault {
        Fault::Freeze { for_us, .. }
        | Fault::Stall { for_us, .. }
        | Fault::Partition { for_us, .. }
        | Fault::PartitionOneWay { for_us, .. }
        | Fault::PartitionGroups { for_us, .. }
        | Fault::SlowLink { for_us, .. }
        | Fault::Crash { restart_after_us: for_us, .. }
        | Fault::Kill { restart_after_us: for_us, .. }
        | Fault::Suspend { for_us, .. }
        | Fault::FreezeOne { for_us, .. }
        | Fault::ShortWrites { for_us, .. }
        | Fault::DnsFailure { for_us, .. }
        | Fault::Late { extra_us: for_us, .. }
        | Fault::Redeliver { after_us: for_us, .. } => duration(for_us, each),
        // A shorter grace period would turn a bug in the shutdown into an ordinary kill.
        Fault::Terminate { restart_after_us, .. }
        | Fault::Upgrade { restart_after_us, .. }
        | Fault::Rollback { restart_after_us, .. } => duration(restart_after_us, each),
        Fault::CrashLoop { times, down_us, up_us, .. } => {
            count(times, each);
            duration(down_us, each);
            duration(up_us, each);
        }
        Fault::ClockStep { by_us, .. } => {
            let mut size = by_us.unsigned_abs();
            duration(&mut size, each);
            let size = i64::try_from(size).unwrap_or(i64::MAX);
            *by_us = if *by_us < 0 { -size } else { size };
        }
        Fault::ClockDrift { ppm, for_us, .. } => {
            let mut size = u64::from(ppm.unsigned_abs());
            unsigned(&mut size, Meaning::Size, each);
            let size = i32::try_from(size).unwrap_or(i32::MAX);
            *ppm = if *ppm < 0 { -size } else { size };
            duration(for_us, each);
        }
        Fault::Delay { extra_us, for_us, .. }
        | Fault::ShortReads { extra_us, for_us, .. }
        | Fault::DnsDelay { extra_us, for_us, .. }
        | Fault::Throttle { by_us: extra_us, for_us, .. } => {
            duration(extra_us, each);
            duration(for_us, each);
        }
        Fault::LoseDatagrams { percent, for_us, .. }
        | Fault::DuplicateDatagrams { percent, for_us, .. } => {
            unsigned(percent, Meaning::Percent, each);
            duration(for_us, each);
        }
        Fault::ReorderDatagrams { percent, extra_us, for_us, .. } => {
            unsigned(percent, Meaning::Percent, each);
            duration(extra_us, each);
            duration(for_us, each);
        }
        Fault::LoseMessage { times, .. } => count(times, each),
        Fault::Proxy(proxy) => visit_proxy(&mut proxy.kind, each),
        Fault::Reset { .. }
        | Fault::LoseRequest { .. }
        | Fault::LoseResponse { .. }
        | Fault::Gone(_) => {}
        Fault::Disk(fault) => match fault {
            DiskFault::Fail { for_us, .. }
            | DiskFault::FailSync { for_us, .. }
            | DiskFault::FailMetadata { for_us, .. } => duration(for_us, each),
            DiskFault::PowerLoss { survivors, restart_after_us, .. } => {
                unsigned(survivors, Meaning::Selector, each);
                duration(restart_after_us, each);
            }
            DiskFault::Tear { kept_bytes: bytes, restart_after_us: for_us, .. }
            | DiskFault::Fill { free_bytes: bytes, for_us, .. } => {
                unsigned(bytes, Meaning::Count, each);
                duration(for_us, each);
            }
            DiskFault::Slow { by_us: us, for_us, .. }
            | DiskFault::Latency { by_us: us, for_us, .. }
            | DiskFault::Restore { age_us: us, restart_after_us: for_us, .. } => {
                duration(us, each);
                duration(for_us, each);
            }
        },
    }
}

fn unsigned(value: &mut u64, meaning: Meaning, each: Visit<'_>) {
    let mut number = Number { value: *value, meaning };
    each(&mut number);
    *value = number.value;
}

fn count(value: &mut u32, each: Visit<'_>) {
    let mut wide = u64::from(*value);
    unsigned(&mut wide, Meaning::Count, each);
    *value = u32::try_from(wide).unwrap_or(u32::MAX);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn simpler(value: u64, meaning: Meaning) -> Vec<u64> {
        Number { value, meaning }.simpler()
    }

    #[test]
    fn candidates_are_simpler_round_numbers_in_order() {
        assert_eq!(simpler(7_300, Meaning::Size), [1_000, 2_000, 5_000, 7_000]);
        assert_eq!(
            simpler(117_767, Meaning::Moment),
            [0, 1_000, 2_000, 5_000, 10_000, 20_000, 50_000, 100_000, 110_000, 117_000, 117_700]
        );
        assert_eq!(simpler(1_000, Meaning::Size), [] as [u64; 0], "that is the shortest");
        assert_eq!(
            simpler(500, Meaning::Size),
            [] as [u64; 0],
            "a handwritten size may be below the minimum"
        );
        assert_eq!(simpler(4, Meaning::Count), [1, 2, 3]);
        assert_eq!(simpler(37, Meaning::Percent), [100]);
        assert_eq!(simpler(100, Meaning::Percent), [] as [u64; 0]);
    }
}
