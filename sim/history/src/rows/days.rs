//! The days of stored times.

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;

use super::table::date_of;

/// A fault, a clock step or looking ahead moves a date that follows from the present by at most this.
pub(crate) const DRIFT_DAYS_MAX: i64 = 2;

/// The day of a written time, or of a Unix time from 2001 on in seconds or milliseconds.
pub(crate) fn day_of(value: &str) -> Option<Date> {
    let unix = || {
        value.parse::<f64>().ok().filter(|number| *number > 0.0)?;
        let digits = value.split('.').next().filter(|digits| matches!(digits.len(), 10 | 13))?;
        let time = Timestamp::from_second(digits[..10].parse().ok()?).ok()?;
        Some(Offset::UTC.to_datetime(time).date())
    };
    date_of(value).or_else(unix)
}

/// Whether faults can explain the time between two days.
pub(crate) fn are_near(day: Date, other: Date) -> bool {
    (day_number(day) - day_number(other)).abs() <= DRIFT_DAYS_MAX
}

/// The number of days since 1970.
pub(crate) fn day_number(day: Date) -> i64 {
    day.duration_since(Date::constant(1970, 1, 1)).as_hours() / 24
}

/// The number of the day of a Unix time.
pub(crate) fn day_at(time_s: i64) -> i64 {
    time_s.div_euclid(86_400)
}
