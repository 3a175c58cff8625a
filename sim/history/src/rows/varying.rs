//! What can still be compared of a column whose values vary among fault-free runs: the day of a time, and the other
//! leaves of a JSON document.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;
use serde_json::Value;

use super::table::date_of;

/// A fault, a clock step or looking ahead moves a date that follows from the present by at most this.
const DRIFT_HOURS_MAX: i64 = 48;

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
    day.duration_since(other).as_hours().abs() <= DRIFT_HOURS_MAX
}

/// The keys that lead to a leaf. An array is one leaf, because its order may vary.
pub(super) type Path = Vec<String>;

/// The leaves that differ among the documents of several runs. `None` unless all are objects with the same keys.
pub(super) fn varying_leaves(runs: &[Vec<&str>]) -> Option<BTreeSet<Path>> {
    let mut documents = Vec::<Vec<Value>>::new();
    for texts in runs {
        documents
            .push(texts.iter().map(|text| serde_json::from_str(text).ok()).collect::<Option<_>>()?);
    }
    let roots: Vec<_> = documents.iter().map(|run| run.iter().collect()).collect();
    let paths = varying_below(&Path::new(), &roots);
    (!paths.contains(&Path::new())).then_some(paths)
}

/// An object whose keys vary is one leaf, because those keys are data.
fn varying_below(path: &Path, runs: &[Vec<&Value>]) -> BTreeSet<Path> {
    let mut fields = BTreeMap::new();
    for (run, values) in runs.iter().enumerate() {
        for (key, value) in values.iter().filter_map(|value| value.as_object()).flatten() {
            fields.entry(key).or_insert_with(|| vec![Vec::new(); runs.len()])[run].push(value);
        }
    }
    let has_same_keys = fields.values().flatten().all(|values| !values.is_empty());
    if has_same_keys && runs.iter().flatten().all(|value| value.is_object()) {
        let below = |(key, runs): (&String, Vec<_>)| {
            varying_below(&[path.clone(), vec![key.clone()]].concat(), &runs)
        };
        return fields.into_iter().flat_map(below).collect();
    }
    let sorted = |values: &Vec<&Value>| {
        let mut texts: Vec<_> = values.iter().map(ToString::to_string).collect();
        texts.sort();
        texts
    };
    let first = sorted(&runs[0]);
    let varies = runs[1..].iter().any(|values| sorted(values) != first);
    BTreeSet::from_iter(varies.then(|| path.clone()))
}

/// A document with `mask` in place of some leaves. Any other text stays as it is.
pub(super) fn without_leaves(text: &str, paths: &BTreeSet<Path>, mask: &str) -> String {
    let Ok(mut document) = serde_json::from_str::<Value>(text) else { return text.into() };
    for path in paths {
        if let Some(leaf) = path.iter().try_fold(&mut document, |value, key| value.get_mut(key)) {
            *leaf = mask.into();
        }
    }
    document.sort_all_objects();
    document.to_string()
}
