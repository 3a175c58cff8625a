//! The `start-time` key: the wall-clock times at which runs start.

use std::time::{SystemTime, UNIX_EPOCH};

use holdover_engine::world::START_TIMES_UNIX_S;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use toml::Value;

const EXPECTED: &str = "expected an RFC 3339 time with an offset, such as \"2026-10-24T12:00:00Z\"";

/// A time at which a world can start. Plans store it in UTC.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct StartTime(Timestamp);

impl TryFrom<String> for StartTime {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let time: Timestamp =
            text.parse().map_err(|_| format!("invalid start time `{text:.60}`; {EXPECTED}"))?;
        if !u64::try_from(time.as_second()).is_ok_and(|unix_s| START_TIMES_UNIX_S.contains(&unix_s))
        {
            return Err(format!(
                "the start time `{text:.60}` is out of range; expected a year from 1971 to 2199"
            ));
        }
        Ok(Self(time))
    }
}

impl From<StartTime> for String {
    fn from(time: StartTime) -> Self {
        time.0.to_string()
    }
}

impl From<StartTime> for SystemTime {
    fn from(time: StartTime) -> Self {
        UNIX_EPOCH + time.0.as_duration().unsigned_abs()
    }
}

/// The distinct times of a file, in its order.
#[derive(Clone, Default, Deserialize)]
#[serde(try_from = "Value")]
pub(super) struct StartTimes(pub(super) Vec<StartTime>);

impl TryFrom<Value> for StartTimes {
    type Error = String;

    fn try_from(value: Value) -> Result<Self, String> {
        let entries = match value {
            Value::Array(entries) => entries,
            one => vec![one],
        };
        if entries.is_empty() {
            return Err(format!("`start-time` is an empty list; {EXPECTED}, or a list of them"));
        }
        let mut times = Vec::new();
        for entry in entries {
            let time = StartTime::try_from(match entry {
                Value::String(text) => text,
                Value::Datetime(time) => time.to_string(),
                other => other.to_string(),
            })?;
            if !times.contains(&time) {
                times.push(time);
            }
        }
        Ok(Self(times))
    }
}
