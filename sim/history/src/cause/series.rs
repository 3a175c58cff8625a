//! Series: the occurrences of one request within a job, such as the pages of a listing.

use std::collections::BTreeMap;

use super::flow::{BURST_NS, Rhythm, Step};

/// For each step that may be part of a series, the index of the series' first step.
pub fn starts(steps: &[Step<'_>]) -> Vec<Option<usize>> {
    // The latest claim of each host, and the first and latest step of each series.
    let mut claims = BTreeMap::new();
    let mut open = BTreeMap::new();
    let start = |index: usize| {
        let step = &steps[index];
        if step.rhythm == Rhythm::Claim {
            claims.insert(&step.host.name, index);
        }
        if step.rhythm == Rhythm::Claim || step.request.is_none() || !step.is_work {
            return None;
        }
        let job = step.parent.or(claims.get(&step.host.name).copied());
        let (first, latest) =
            open.entry((&step.host.name, job, step.site)).or_insert((index, index));
        // Each round of a periodic task is a job of its own.
        if step.rhythm == Rhythm::Periodic && step.at_ns > steps[*latest].end_ns() + BURST_NS {
            *first = index;
        }
        *latest = index;
        Some(*first)
    };
    (0..steps.len()).map(start).collect()
}
