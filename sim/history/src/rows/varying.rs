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
pub(super) fn day_of(value: &str) -> Option<Date> {
    let unix = || {
        value.parse::<f64>().ok()?;
        let digits = value.split('.').next().filter(|digits| matches!(digits.len(), 10 | 13))?;
        let time = Timestamp::from_second(digits[..10].parse().ok()?).ok()?;
        Some(Offset::UTC.to_datetime(time).date())
    };
    date_of(value).or_else(unix)
}

/// Whether faults can explain the time between two days.
pub(super) fn are_near(day: Date, other: Date) -> bool {
    day.duration_since(other).as_hours().abs() <= DRIFT_HOURS_MAX
}

/// The keys that lead to a leaf. An array is one leaf, because its order may vary.
pub(super) type Path = Vec<String>;

fn visit(value: &mut Value, path: &mut Path, on_leaf: &mut dyn FnMut(&Path, &mut Value)) {
    let Value::Object(fields) = value else { return on_leaf(path, value) };
    fields.sort_keys();
    for (key, value) in fields {
        path.push(key.clone());
        visit(value, path, on_leaf);
        path.pop();
    }
}

/// The leaves that differ among the documents of several runs. `None` unless all are objects, and some leaf agrees.
pub(super) fn varying_leaves(runs: &[Vec<&str>]) -> Option<BTreeSet<Path>> {
    let mut leaves = BTreeMap::new();
    for (run, documents) in runs.iter().enumerate() {
        for document in documents {
            let mut document = serde_json::from_str(document).ok().filter(Value::is_object)?;
            visit(&mut document, &mut Path::new(), &mut |path, leaf| {
                let per_run =
                    leaves.entry(path.clone()).or_insert_with(|| vec![Vec::new(); runs.len()]);
                per_run[run].push(leaf.to_string());
            });
        }
    }
    let leaf_count = leaves.len();
    leaves.retain(|_, per_run| {
        for values in per_run.iter_mut() {
            values.sort();
        }
        per_run.iter().any(|values| *values != per_run[0])
    });
    (leaves.len() < leaf_count).then(|| leaves.into_keys().collect())
}

/// A document with `mask` in place of some leaves. Any other text stays as it is.
pub(super) fn without_leaves(text: &str, paths: &BTreeSet<Path>, mask: &str) -> String {
    let Ok(mut document) = serde_json::from_str(text) else { return text.into() };
    visit(&mut document, &mut Path::new(), &mut |path, leaf| {
        if paths.contains(path) {
            *leaf = mask.into();
        }
    });
    document.to_string()
}
