//! The claims that the log of changes shows, however a worker learns that there is a job.
//!
//! For example, a worker wakes up on a `NOTIFY`, so nothing recurs while it is idle. But one of its requests takes row 7 from
//! `queued` to `running`, the worker then changes that row again, and another such request changes nothing. That request asks
//! for work.

use std::collections::BTreeSet;

use super::claims::Claim;
use super::habits::{Habit, Habits, is_of_server};
use super::messages::{Messages, Target};
use crate::changes::StoreChange;
use crate::history::History;
use crate::text::group;

/// Makes polls of the requests that start attempts outside those of `known`. Returns whether there was any.
pub(crate) fn learn(
    habits: &mut Habits,
    usual: &History,
    messages: &Messages<'_>,
    known: &[Claim],
) -> bool {
    let operations = &usual.operations;
    let of_attempts: BTreeSet<_> = known.iter().flat_map(Claim::calls).collect();
    let is_free = |call: usize| {
        is_of_server(&operations[call])
            && habits.of(&operations[call]) == Some(&Habit::Step)
            && !of_attempts.contains(&call)
    };
    let mut changes: Vec<(usize, &StoreChange)> = Vec::new();
    for change in usual.changes.iter().filter(|change| !change.is_void()) {
        changes.extend(change.call().map(|call| (call, &**change)));
    }
    let writers: BTreeSet<_> = changes.iter().map(|(call, _)| *call).collect();
    changes.retain(|(call, change)| is_free(*call) && !change.item.primary_key().is_empty());
    let by_row = group(changes, |(call, change)| {
        (&operations[*call].host.name, &change.store, &change.collection, &change.item)
    });
    // The changes of one transaction have one time, and no other worker could see a claim between them.
    let firsts = by_row.values().filter_map(|own| {
        let ((call, first), (_, last)) = own.first().zip(own.last())?;
        (first.before.is_some() && last.at_ns > first.at_ns).then(|| Target::of(&operations[*call]))
    });
    let targets: BTreeSet<_> = firsts.collect();
    let requests = (0..operations.len()).filter(|call| is_free(*call));
    let mut requests = group(requests, |call| Target::of(&operations[*call]));
    requests.retain(|target, _| targets.contains(target));
    let mut has_learned = false;
    for calls in requests.values() {
        let mut unchanged = calls.iter().filter(|call| !writers.contains(*call));
        if let Some(vain) = unchanged.find_map(|call| messages.answer(*call)) {
            for call in calls {
                habits.set(&operations[*call], Habit::Poll { vain: Some(vain.clone()) });
            }
            has_learned = true;
        }
    }
    has_learned
}
