//! The times of one field in two runs.
//!
//! Faults delay whatever follows from the present, so a time is masked at first. It is then matched with one of the other
//! run that is at most two days away. One without such a match gets its day back, and so differs.

use std::collections::{BTreeMap, BTreeSet};

use super::entry::{Entry, Fields};
use crate::rows::days::DRIFT_DAYS_MAX;
use crate::text::surplus;

/// Stands for a time that has a match.
pub(super) const ANY_DAY: &str = "day 0";

/// A time, and the indices of its entry and of its cell.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Time {
    day: i64,
    entry: usize,
    cell: usize,
}

/// Whether two sorted lists of days match.
pub(super) fn are_near(own: &[i64], usual: &[i64], run_days: i64) -> bool {
    own.iter().zip(usual).all(|(own, usual)| (own - usual).abs() <= DRIFT_DAYS_MAX + run_days)
}

/// Gives each time without a match its day. The longer run has lasted for `run_days`.
pub(super) fn show_moved(own: &mut [Entry], usual: &mut [Entry], run_days: i64) {
    let sides = [own, usual];
    let margin = DRIFT_DAYS_MAX + run_days;
    let [own, mut usual] = sides.each_ref().map(|entries| times_by_field(entries));
    let mut moved = Vec::new();
    for (field, own) in own {
        let Some(usual) = usual.remove(&field) else { continue };
        let times = [own, usual];
        let left = unmatched(changed(&times, [&*sides[0], &*sides[1]]), margin);
        for (side, other) in [(0, 1), (1, 0)] {
            let days: BTreeSet<_> = times[other].iter().map(|time| time.day).collect();
            // A further item has no match either, but may be a copy of one with such a time.
            let has_moved = |time: &&Time| {
                !left[other].is_empty()
                    || days.range(time.day - margin..=time.day + margin).next().is_none()
            };
            moved.extend(
                left[side].iter().filter(has_moved).map(|time| (side, field.clone(), *time)),
            );
        }
    }
    for (side, field, time) in &moved {
        if let Some(cells) = sides[*side][time.entry].fields.get_mut(field) {
            let cell = &mut cells[time.cell];
            let text = if cell.is_time() { "" } else { &cell.masked };
            cell.masked = format!("{text}day {}", time.day);
        }
    }
    let changed: BTreeSet<_> =
        moved.iter().map(|(side, field, time)| (*side, field, time.entry)).collect();
    for (side, field, entry) in changed {
        if let Some(cells) = sides[side][entry].fields.get_mut(field) {
            cells.sort();
        }
    }
}

fn times_by_field(entries: &[Entry]) -> BTreeMap<String, Vec<Time>> {
    let mut all = BTreeMap::<&String, Vec<Time>>::new();
    for (entry, Entry { fields, .. }) in entries.iter().enumerate() {
        for (field, cells) in fields {
            for (cell, day) in cells.iter().map(|cell| cell.day).enumerate() {
                if let Some(day) = day {
                    all.entry(field).or_default().push(Time { day, entry, cell });
                }
            }
        }
    }
    all.into_iter().map(|(field, times)| (field.clone(), times)).collect()
}

/// The sorted times, apart from those that an equal item has on the same day. In a calendar, those would match any other.
fn changed(times: &[Vec<Time>; 2], entries: [&[Entry]; 2]) -> [Vec<Time>; 2] {
    let key = |side: usize, time: &Time| -> (i64, &String, &Fields) {
        let entry = &entries[side][time.entry];
        (time.day, &entry.item.key, &entry.fields)
    };
    [(0, 1), (1, 0)].map(|(side, other)| {
        let others = times[other].iter().map(|time| key(other, time));
        let mut left = surplus(times[side].iter().copied(), others, |time| key(side, time));
        left.sort_unstable();
        left
    })
}

/// What is left of two sorted lists once as many times as possible have a match.
fn unmatched(times: [Vec<Time>; 2], margin: i64) -> [Vec<Time>; 2] {
    let [mut own, mut usual] = times.map(|side| side.into_iter().peekable());
    let mut left = [Vec::new(), Vec::new()];
    while let Some((first, second)) = own.peek().zip(usual.peek()) {
        if (first.day - second.day).abs() <= margin {
            own.next();
            usual.next();
        } else if first.day < second.day {
            left[0].extend(own.next());
        } else {
            left[1].extend(usual.next());
        }
    }
    left[0].extend(own);
    left[1].extend(usual);
    left
}
