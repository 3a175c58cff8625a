//! Finds the statement of a transaction behind each of its edits.
//!
//! A stream has no mark between statements, but keeps their order. Each pair of an edit and a statement gets a score from
//! their values and tables, and the assignment in order with the highest sum wins. A wrong choice changes a label and a
//! source line, and leaves the change with its transaction.
//!
//! Only a few statements around the best one so far are tried for each edit, so a large transaction takes linear time.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::Change;

use super::stream::Edit;
use crate::history::History;
use crate::operation::Operation;
use crate::rows::table::{bare_name, names_table};

/// The statements that are tried before and after the best one.
const EARLIER_MAX: usize = 4;
const LATER_MAX: usize = 16;

/// A shorter value, such as a small id, is often shared by chance.
const TELLING_CHARS_MIN: usize = 3;

/// The scores. A telling value outweighs all that the text suggests.
const TELLING_VALUE: usize = 12;
const SHORT_VALUE: usize = 3;
const NAMES_TARGET: usize = 4;
const MENTIONS_TABLE: usize = 2;
const MAY_WRITE_ANY_TABLE: usize = 1;

/// A statement that counts a row has an edit, unless a savepoint has undone it.
const FIRST_OF_TARGET: usize = 2;

/// The best assignment of the edits so far that ends at some statement.
#[derive(Clone, Copy)]
struct Path {
    statement: usize,
    score: usize,
    /// The place of its previous step among the paths of the previous edit.
    previous: usize,
}

/// The call behind each edit. `calls` are those of their transaction.
pub(super) fn authors(history: &History, calls: &[usize], edits: &[Edit]) -> Vec<usize> {
    let operation = |call: &&usize| &history.operations[**call];
    let mut statements: Vec<_> = calls.iter().filter(|call| operation(call).is_write()).collect();
    if statements.is_empty() {
        statements.extend(calls.iter().filter(|call| operation(call).is_work));
    }
    if statements.len() <= 1 {
        let only = statements.pop().or(calls.last());
        return only.map_or_default(|call| vec![*call; edits.len()]);
    }
    let statements: Vec<_> =
        statements.iter().map(|call| Statement::new(history, **call)).collect();
    let mut writers = BTreeMap::<&str, Vec<usize>>::new();
    let mut steps = Vec::<Vec<Path>>::new();
    for edit in edits {
        let earlier = steps.last().map_or(&[][..], Vec::as_slice);
        let best = best_of(earlier).map_or(0, |place| earlier[place].statement);
        let first =
            best.saturating_sub(EARLIER_MAX).max(earlier.first().map_or(0, |path| path.statement));
        let end = statements.len().min(best + LATER_MAX);
        let own = writers.entry(&edit.table).or_insert_with(|| {
            let places = 0..statements.len();
            places.filter(|place| writes_table(statements[*place].operation, &edit.table)).collect()
        });
        // Any number of statements may have left no edit.
        let next_writer = own.get(own.partition_point(|place| *place < end)).copied();
        let paths = (first..end).chain(next_writer).map(|place| {
            let is_target =
                own.binary_search(&place).is_ok() && may_make(statements[place].operation, edit);
            let bonus = |is_first| if is_target && is_first { FIRST_OF_TARGET } else { 0 };
            let ways = earlier.iter().enumerate().filter(|(_, path)| path.statement <= place);
            let ways =
                ways.map(|(previous, path)| (path.score + bonus(path.statement < place), previous));
            let (score, previous) =
                ways.rev().max_by_key(|(score, _)| *score).unwrap_or((bonus(true), 0));
            Path {
                statement: place,
                score: score + statements[place].score(edit, is_target),
                previous,
            }
        });
        let paths = paths.collect();
        steps.push(paths);
    }
    let mut place = steps.last().and_then(|paths| best_of(paths)).unwrap_or(0);
    let mut authors = vec![0; edits.len()];
    for (author, paths) in authors.iter_mut().zip(&steps).rev() {
        *author = statements[paths[place].statement].call;
        place = paths[place].previous;
    }
    authors
}

/// Among equals it is the earliest, because a trigger's edit follows that of its statement.
fn best_of(paths: &[Path]) -> Option<usize> {
    (0..paths.len()).rev().max_by_key(|place| paths[*place].score)
}

pub(super) struct Statement<'a> {
    history: &'a History,
    call: usize,
    operation: &'a Operation,
    /// All that it has sent and received.
    values: OnceCell<BTreeSet<&'a str>>,
}

impl<'a> Statement<'a> {
    pub(super) fn new(history: &'a History, call: usize) -> Self {
        Self { history, call, operation: &history.operations[call], values: OnceCell::new() }
    }

    fn score(&self, edit: &Edit, is_target: bool) -> usize {
        let mentions = self.operation.access.as_ref().map(|access| &access.mentions);
        let by_text = if is_target {
            NAMES_TARGET
        } else if names_as_target(self.operation, &edit.table) {
            MAY_WRITE_ANY_TABLE
        } else if mentions.is_some_and(|names| names.contains(&bare_name(&edit.table))) {
            MENTIONS_TABLE
        } else if self.operation.change().is_direct() {
            0
        } else {
            MAY_WRITE_ANY_TABLE
        };
        by_text + self.score_of_values(edit)
    }

    /// By the key and the new values of an edit.
    pub(super) fn score_of_values(&self, edit: &Edit) -> usize {
        let own = self.values.get_or_init(|| {
            let cells = self.history.cells()[self.call].iter();
            let rows = cells.flat_map(|cells| {
                cells.written.iter().chain(&cells.returned).chain([&cells.conditions])
            });
            rows.flatten().map(|cell| cell.value.as_str()).collect()
        });
        let is_new = |(column, value): &(&String, &Option<String>)| {
            edit.before.as_ref().is_none_or(|before| before.get(*column) != Some(*value))
        };
        let values = edit.after.iter().flatten().filter(is_new).chain(&edit.key);
        let values: BTreeSet<_> = values.filter_map(|(_, value)| value.as_deref()).collect();
        let score = |value: &&str| {
            if value.len() < TELLING_CHARS_MIN { SHORT_VALUE } else { TELLING_VALUE }
        };
        values.intersection(own).map(score).sum()
    }
}

/// Whether a statement names a table as that of its write, and has counted a row.
fn writes_table(statement: &Operation, path: &str) -> bool {
    !statement.is_idle && names_as_target(statement, path)
}

/// Whether an edit of a statement's target is of its kind.
pub(super) fn may_make(statement: &Operation, edit: &Edit) -> bool {
    match statement.change() {
        Change::Delete | Change::Clear => edit.after.is_none(),
        Change::Set => edit.before.is_some() && edit.after.is_some(),
        // An upsert updates a row, and `REPLACE` removes one.
        Change::Add | Change::Read | Change::Unknown => true,
    }
}

pub(super) fn names_as_target(statement: &Operation, path: &str) -> bool {
    let access = statement.access.as_ref();
    access.is_some_and(|access| access.change.is_direct() && names_table(&access.collection, path))
}
