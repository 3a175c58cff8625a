//! Bounds on the times that a comparison ignores.
//!
//! A time in an output is taken to be a clock's reading plus a constant, such as the length of a
//! subscription. The fault-free runs reveal the constant, and a run's own clocks limit the reading.

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{Timestamp, fmt::strtime};

use super::value::Kind;
use holdover_events::clock_range::ClockRange;

/// The notations that `Kind::Time` has besides RFC 3339. Each is tried on the start of a value.
const NOTATIONS: [&str; 6] = [
    "%Y-%m-%d %I:%M:%S %p",
    "%Y-%m-%d %H:%M:%S",
    "%a, %d %b %Y %H:%M:%S",
    "%a %b %e %H:%M:%S %Y",
    "%a %b %e %H:%M:%S UTC %Y",
    "%a %b %d %Y %H:%M:%S",
];

/// From 1971 on. A larger number is in milliseconds, microseconds or nanoseconds.
const UNIX_TIMES_S: std::ops::Range<i64> = 30_000_000..30_000_000_000;

/// A time may have random jitter, of which few runs show only a part. Its observed spread is therefore
/// multiplied by this number, divided by the number of runs.
const JITTER_FACTOR: i64 = 32;

/// Covers the rounding of times and clocks to seconds.
const ROUNDING_S: i64 = 2;

/// Reads a date or a Unix time. A time without an offset counts as UTC, as only differences matter.
pub(crate) fn unix_s(value: &str) -> Option<i64> {
    let value = value.trim_matches('"');
    if Kind::of(value) == Kind::Number {
        let whole: i64 = value.split('.').next()?.parse().ok()?;
        return (0..4).map(|unit| whole / 1_000_i64.pow(unit)).find(|s| UNIX_TIMES_S.contains(s));
    }
    let value = value.replace('/', "-");
    let in_notation = |notation| {
        strtime::BrokenDownTime::parse_prefix(notation, &value).ok()?.0.to_datetime().ok()
    };
    let time = value.parse::<Timestamp>().ok().or_else(|| {
        let civil =
            value.parse::<DateTime>().ok().or_else(|| NOTATIONS.iter().find_map(in_notation));
        Offset::UTC.to_timestamp(civil?).ok()
    });
    time.map(Timestamp::as_second)
}

fn gcd(one: i64, other: i64) -> i64 {
    if other == 0 { one.abs() } else { gcd(other, one % other) }
}

/// The least and the greatest value.
fn extremes(values: impl Iterator<Item = i64>) -> (i64, i64) {
    values.fold((i64::MAX, i64::MIN), |(least, most), value| (least.min(value), most.max(value)))
}

/// One time of an output, as each fault-free run printed it.
#[derive(Clone, Debug)]
struct Series {
    example: String,
    first_s: i64,
    /// Divides every difference between the times.
    unit_s: i64,
    /// The extremes of the times, each less the earliest and the latest reading of its clocks.
    from_start_s: (i64, i64),
    from_end_s: (i64, i64),
    jitter_s: i64,
    /// Whether setting the clocks explains most of the variation.
    follows_clocks: bool,
}

/// A time in seconds, its text, and the clocks of its run.
type Reading<'a> = (i64, &'a str, ClockRange);

impl Series {
    fn of(readings: &[Reading<'_>]) -> Self {
        let (first_s, example, _) = readings[0];
        let less = |reading: fn(ClockRange) -> i64| {
            extremes(readings.iter().map(|(time_s, _, clocks)| time_s - reading(*clocks)))
        };
        let (printed_s, from_start_s) = (less(|_| 0), less(|clocks| clocks.earliest_s));
        let spread_s = from_start_s.1 - from_start_s.0;
        Self {
            example: example.into(),
            first_s,
            unit_s: readings.iter().fold(0, |unit, (time_s, ..)| gcd(unit, time_s - first_s)),
            from_start_s,
            from_end_s: less(|clocks| clocks.latest_s),
            jitter_s: spread_s * JITTER_FACTOR / readings.len().try_into().unwrap_or(i64::MAX),
            follows_clocks: printed_s.1 - printed_s.0 > 2 * spread_s,
        }
    }

    /// Whether rounding to whole minutes, hours or days of this length explains all the variation.
    fn is_rounded_to(&self, unit_s: i64) -> bool {
        unit_s > 0 && unit_s % 60 == 0 && self.from_end_s.1 < self.from_start_s.0 + unit_s
    }

    fn allows(&self, time_s: i64, clocks: ClockRange) -> bool {
        let unit_s = gcd(self.unit_s, time_s - self.first_s);
        let (least_s, most_s) = if self.unit_s > 0 && self.is_rounded_to(unit_s) {
            // Each run narrows down how close the time is to the next unit.
            (self.from_end_s.1 - unit_s, self.from_start_s.0 + unit_s)
        } else {
            (self.from_end_s.0 - self.jitter_s, self.from_start_s.1 + self.jitter_s)
        };
        (least_s + clocks.earliest_s - ROUNDING_S..=most_s + clocks.latest_s + ROUNDING_S)
            .contains(&time_s)
    }
}

/// The times that one mask stands for. It has none if its values are something else.
#[derive(Clone, Debug, Default)]
pub(super) struct Times(Vec<Series>);

impl Times {
    /// Takes the masked values and the clocks of each fault-free run.
    pub(super) fn learn(values: &[Vec<&str>], clocks: &[ClockRange]) -> Self {
        let mut runs = Vec::new();
        for (values, clocks) in values.iter().zip(clocks) {
            let present = values.iter().filter(|value| Kind::of(value) != Kind::Absent);
            let readings = present.map(|value| Some((unix_s(value)?, *value, *clocks)));
            let Some(mut readings) = readings.collect::<Option<Vec<_>>>() else {
                return Self::default();
            };
            readings.sort_by_key(|(time_s, ..)| *time_s);
            runs.push(readings);
        }
        // Nothing else tells these rows apart, so their times are paired in order.
        let all: Vec<_> = if runs.iter().all(|run| run.len() == runs[0].len()) {
            let series = |rank| Series::of(&runs.iter().map(|run| run[rank]).collect::<Vec<_>>());
            (0..runs[0].len()).map(series).collect()
        } else {
            vec![Series::of(&runs.concat())]
        };
        // A generated id can have the size of a Unix time.
        let is_time = |one: &Series| {
            Kind::of(&one.example) == Kind::Time
                || one.follows_clocks
                || one.unit_s % 3_600 == 0 && one.is_rounded_to(one.unit_s)
        };
        if all.iter().all(is_time) { Self(all) } else { Self::default() }
    }

    /// Returns the nearest fault-free time, if `clocks` cannot have moved any of them to `value`.
    pub(super) fn too_far_from(&self, value: &str, clocks: ClockRange) -> Option<&str> {
        if self.0.is_empty() || Kind::of(value) == Kind::Absent {
            return None;
        }
        let time_s = unix_s(value);
        if time_s.is_some_and(|time_s| self.0.iter().any(|one| one.allows(time_s, clocks))) {
            return None;
        }
        let nearest = self.0.iter().min_by_key(|one| one.first_s.abs_diff(time_s.unwrap_or(0)));
        nearest.map(|one| &*one.example)
    }
}
