//! Series: the occurrences of one request within a job, such as the pages of a listing.

use std::collections::BTreeMap;

use super::flow::{BURST_US, Rhythm, Step};

/// For each step that may be part of a series, the index of the series' first step.
pub(super) fn starts(steps: &[Step<'_>]) -> Vec<Option<usize>> {
    // The latest claim of each host, and the first and latest step of each series.
    let (mut claims, mut open) = (BTreeMap::new(), BTreeMap::new());
    let start = |index: usize| {
        let step = &steps[index];
        if step.rhythm == Rhythm::Claim {
            claims.insert(step.host, index);
        }
        let key = &step.one.key;
        if step.rhythm == Rhythm::Claim || key.request().is_none() || !step.one.is_work() {
            return None;
        }
        let job = step.parent.or(claims.get(step.host).copied());
        let (first, latest) = open.entry((step.host, job, key)).or_insert((index, index));
        // Each round of a periodic task is a job of its own.
        if step.rhythm == Rhythm::Periodic && step.at_us > steps[*latest].end_us + BURST_US {
            *first = index;
        }
        *latest = index;
        Some(*first)
    };
    (0..steps.len()).map(start).collect()
}
