//! Finds the statement of a transaction behind each of its edits.
//!
//! A stream has no mark between statements, but keeps their order. A wrong choice among them changes a label and a source
//! line, and leaves the change with its connection.
//!
//! 1. The edits of a table go to the statements that name it, in order. If their numbers differ, as after a savepoint or
//!    a write to several rows, each goes to the statement that has the most of its values.
//! 2. Any other edit is the work of a `WITH`, a function, a view or a trigger, between two edits of the first kind.

use std::collections::BTreeSet;

use super::stream::Edit;
use crate::history::History;
use crate::operation::Operation;
use crate::rows::table::{bare_name, names_table};
use crate::text::group;

/// The most statements in a row that are assumed to have left no edit.
const SKIPPED_MAX: usize = 16;

/// The call behind each edit. `calls` are those of their transaction.
pub(super) fn authors(history: &History, calls: &[usize], edits: &[Edit]) -> Vec<usize> {
    let operation = |call: usize| &history.operations[call];
    let mut statements = calls.to_vec();
    statements.retain(|call| operation(*call).access.is_some() && operation(*call).is_work);
    match statements[..] {
        [] => return calls.last().map_or_default(|call| vec![*call; edits.len()]),
        [only] => return vec![only; edits.len()],
        _ => {}
    }
    let mut named = vec![None; edits.len()];
    for (table, places) in group(0..edits.len(), |place| &edits[*place].table) {
        let mut own = statements.clone();
        own.retain(|call| writes_table(operation(*call), table));
        let own_edits: Vec<_> = places.iter().map(|place| &edits[*place]).collect();
        for (place, call) in places.into_iter().zip(in_order(history, &own, &own_edits)) {
            named[place] = Some(call);
        }
    }
    let with_edits: BTreeSet<_> = named.iter().flatten().copied().collect();
    let mut authors = Vec::new();
    let mut first = 0;
    for stretch in named.chunk_by(|one, next| one.is_none() && next.is_none()) {
        let places = first..first + stretch.len();
        first = places.end;
        if let [Some(call)] = stretch {
            authors.push(*call);
            continue;
        }
        let previous = authors.last().copied();
        let next = named.get(places.end).copied().flatten();
        let mut between = statements.clone();
        between.retain(|call| previous <= Some(*call) && next.is_none_or(|next| *call <= next));
        let mut unnamed = vec![previous.or(next).unwrap_or(statements[0]); stretch.len()];
        let edits = &edits[places];
        for (table, places) in group(0..edits.len(), |place| &edits[*place].table) {
            let rank = |call: &usize| {
                let statement = operation(*call);
                let mentions = statement.access.as_ref().map(|access| &access.mentions);
                let has_name = mentions.is_some_and(|names| names.contains(&bare_name(table)));
                let is_spare = !with_edits.contains(call) && !statement.is_idle;
                let is_opaque = !statement.change().is_direct();
                (
                    statement.writes,
                    has_name,
                    is_spare && is_opaque,
                    is_spare,
                    Some(*call) == previous,
                )
            };
            let best_rank = between.iter().map(rank).max();
            let mut likeliest = between.clone();
            likeliest.retain(|call| Some(rank(call)) == best_rank);
            let own_edits: Vec<_> = places.iter().map(|place| &edits[*place]).collect();
            for (place, call) in places.into_iter().zip(in_order(history, &likeliest, &own_edits)) {
                unnamed[place] = call;
            }
        }
        authors.extend(unnamed);
    }
    authors
}

/// Whether a statement names a table as that of its write, and has counted a row.
pub(super) fn writes_table(statement: &Operation, path: &str) -> bool {
    !statement.is_idle && names_as_target(statement, path)
}

pub(super) fn names_as_target(statement: &Operation, path: &str) -> bool {
    let access = statement.access.as_ref();
    access.is_some_and(|access| access.change.is_direct() && names_table(&access.collection, path))
}

/// Distributes the edits of one table over some statements. The result is empty if there are none.
fn in_order(history: &History, statements: &[usize], edits: &[&Edit]) -> Vec<usize> {
    match statements {
        [] => return Vec::new(),
        [only] => return vec![*only; edits.len()],
        _ if statements.len() == edits.len() => return statements.to_vec(),
        _ => {}
    }
    let mut authors = Vec::new();
    let mut current = 0;
    for (done, edit) in edits.iter().enumerate() {
        let is_needed_later = done > 0 && edits.len() - done < statements.len() - current;
        let expected = (current + usize::from(is_needed_later)).min(statements.len() - 1);
        let candidates = current..statements.len().min(current + SKIPPED_MAX);
        let best = candidates.max_by_key(|place| {
            let count = shared_value_count(history, statements[*place], [*edit]);
            (count, std::cmp::Reverse(place.abs_diff(expected)))
        });
        current = best.unwrap_or(current);
        authors.push(statements[current]);
    }
    authors
}

/// How many keys and new values of some edits a statement has sent or received.
pub(super) fn shared_value_count<'a>(
    history: &History,
    call: usize,
    edits: impl IntoIterator<Item = &'a Edit>,
) -> usize {
    let Some(cells) = &history.cells()[call] else { return 0 };
    let mut count = 0;
    for edit in edits {
        let is_new = |(column, value): &(&String, &Option<String>)| {
            edit.before.as_ref().is_none_or(|before| before.get(*column) != Some(*value))
        };
        let values = edit.after.iter().flatten().filter(is_new).chain(&edit.key);
        let values: BTreeSet<_> = values.filter_map(|(_, value)| value.as_ref()).collect();
        // The rows of a bulk insertion would make this quadratic, and only its first ones show where it begins.
        let rows =
            cells.written.iter().take(SKIPPED_MAX).chain(cells.returned.iter().take(SKIPPED_MAX));
        let own = rows.chain([&cells.conditions]).flatten().map(|cell| &cell.value);
        count += own.filter(|value| values.contains(value)).collect::<BTreeSet<_>>().len();
    }
    count
}
