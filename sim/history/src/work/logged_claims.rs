//! The claims that the log of changes shows, however a worker learns that there is a job.
//!
//! For example, a worker wakes up on a `NOTIFY`, so nothing recurs while it is idle. But one of its requests returns the key
//! of row 7, which it has not named. That request or a following one updates the row, and the worker changes it again before it
//! gets that key once more. The same question also gets no row at times. That request asks for work.

use std::collections::BTreeMap;

use holdover_wire::Cell;

use super::habits::{Habit, Habits, is_handling, is_of_server};
use super::messages::{Messages, Target};
use crate::changes::{StoreChange, Values};
use crate::history::History;
use crate::text::group;

/// The requests of one host from a poll to the write that takes its row.
const CLAIM_CALLS_MAX: usize = 8;

/// The indices of operations.
pub(crate) struct LoggedClaim {
    /// It has returned the job's key.
    poll: usize,
    /// It has taken the job's row, and may be the poll itself.
    pub(crate) write: usize,
    /// The same question as the poll, without a job.
    vain: usize,
}

pub(crate) fn of(history: &History) -> Vec<LoggedClaim> {
    let operations = &history.operations;
    let is_own = |call: &usize| is_of_server(&operations[*call]) && !is_handling(history, *call);
    let held = held_rows(history, is_own);
    if held.is_empty() {
        return Vec::new();
    }
    let own = || (0..operations.len()).filter(is_own);
    let by_host = group(own(), |call| &operations[*call].host.name);
    let by_target = group(own(), |call| Target::of(&operations[*call]));
    let messages = Messages::of(history);
    let mut vain_polls = BTreeMap::new();
    let claims = held.into_iter().filter_map(|(write, Held { key, again })| {
        let is_key = |cell: &Cell| key.values().flatten().any(|value| *value == cell.value);
        let is_key_column =
            |cell: &Cell| cell.column.as_ref().is_some_and(|name| key.contains_key(name));
        let calls = &by_host[&operations[write].host.name];
        let recent = calls[..calls.partition_point(|call| *call <= write)].iter().rev();
        let returns_key = |call: &&usize| {
            history.cells()[**call].as_ref().is_some_and(|values| {
                values.returned.iter().flatten().any(is_key)
                    && !values.conditions.iter().any(|cell| is_key_column(cell) && is_key(cell))
            })
        };
        let poll = *recent.take(CLAIM_CALLS_MAX).find(returns_key)?;
        // Otherwise the row is a result that two jobs have set, such as the balance of their account.
        let alike = &by_target[&Target::of(&operations[poll])];
        let between = &alike[alike.partition_point(|call| *call <= write)..];
        let mut between = between.iter().take_while(|call| **call <= again);
        let host = &operations[write].host.name;
        if between.any(|call| operations[*call].host.name == *host && returns_key(&call)) {
            return None;
        }
        let vain = vain_polls.entry(Target::of(&operations[poll])).or_insert_with_key(|target| {
            // A lookup asks for another value each time.
            let question = messages.compared_words(poll);
            let calls = &by_target[target];
            let is_vain = |call: &usize| {
                messages.answer(*call).is_some() && messages.returned_words(*call).is_empty()
            };
            let is_constant = calls.iter().all(|call| messages.compared_words(*call) == question);
            calls.iter().copied().find(is_vain).filter(|_| is_constant)
        });
        Some(LoggedClaim { poll, write, vain: (*vain)? })
    });
    claims.collect()
}

/// A row that one host has updated twice.
struct Held<'a> {
    key: &'a Values,
    /// The call that has made the second change.
    again: usize,
}

/// The calls that have updated a row which their host changes again later, each with one such row.
fn held_rows(history: &History, is_wanted: impl Fn(&usize) -> bool) -> BTreeMap<usize, Held<'_>> {
    let mut updates: Vec<(usize, &StoreChange)> = Vec::new();
    for change in &history.changes {
        if change.before.is_some() && !change.is_void() && !change.item.primary_key().is_empty() {
            updates.extend(change.call().filter(&is_wanted).map(|call| (call, &**change)));
        }
    }
    let by_row = group(updates, |(call, change)| {
        (&history.operations[*call].host.name, &change.store, &change.collection, &change.item)
    });
    // The changes of one transaction have one time, and no other worker could see a claim between them.
    let firsts = by_row.values().filter_map(|own| {
        let &(call, first) = own.first()?;
        let &(again, _) = own.iter().find(|(_, later)| later.at_ns > first.at_ns)?;
        Some((call, Held { key: first.item.primary_key(), again }))
    });
    firsts.collect()
}

/// Makes polls of the requests that ask for work, unless their rhythm has shown what they are.
pub(crate) fn learn(habits: &mut Habits, usual: &History, messages: &Messages<'_>) {
    for LoggedClaim { poll, vain, .. } in of(usual) {
        let poll = &usual.operations[poll];
        if habits.of(poll) == Some(&Habit::Step) {
            habits.set(poll, Habit::Poll { vain: messages.answer(vain) });
        }
    }
}
