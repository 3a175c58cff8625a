//! Rows that say that their work was given up.
//!
//! If work is missing and its row has a value that no reference writes, only the application knows what that means:
//! `declined` ends an order, but `retrying` promises more. So such a row raises a doubt, unless the user has declared
//! its value, the value is `failed`, `error` or `dead`, or the work's effects were taken back.
//!
//! Each such row is a [`Notice`], which speaks only for its own work.

use holdover_standin::words;
use holdover_wire::Change;

pub use super::failed_states::{ANY_VALUE, failure_of};
use super::{Bounds, RowBreach, RowViolation, values};
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::{RowDifference, RowWrite, TableDifference, kinds, layout};
use crate::rules::missing::Notice;
use crate::rules::violation::Doubt;
use crate::text::{Words, group};
use crate::work::Relation;

/// What the rows at the end show of a write that has noted a failure. The clearest comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Trace {
    Kept,
    Ignored,
    Overwritten,
}

impl Trace {
    pub(crate) fn of(
        note: &RowWrite,
        run: &History,
        reference: &History,
        baseline: &Baseline,
    ) -> Self {
        // A further request to a stand-in may have alerted an operator.
        let is_usual = |write: &OutsideWrite| {
            reference.writes.iter().any(|usual| usual.route() == write.route())
        };
        if !run.writes.iter().all(is_usual) || run.writes.len() > reference.writes.len() {
            Self::Kept
        } else if is_overwritten(note, run, baseline) {
            Self::Overwritten
        } else if is_ignored(note, run, reference, baseline) {
            Self::Ignored
        } else {
            Self::Kept
        }
    }
}

/// Whether a write has noted a failure in a row, and later writes have left no trace of it. The row then
/// says that all is well.
///
/// A deleted row may have been dealt with.
fn is_overwritten(note: &RowWrite, run: &History, baseline: &Baseline) -> bool {
    let new_names = &baseline.write_kinds.new_names(run);
    let of_table = run.row_writes.iter().filter(|write| write.shares_table(note));
    let later: Vec<_> = of_table
        .skip_while(|write| (write.call, write.at_ns) != (note.call, note.at_ns))
        .skip(1)
        .collect();
    let tables = || run.tables.iter().flatten();
    let values = tables().flat_map(|table| &table.rows).flatten().flatten();
    !note.names.is_disjoint(new_names)
        && tables().any(|table| note.goes_to(&table.role, &table.path) && !table.rows.is_empty())
        && later.iter().any(|write| write.overwrites(note))
        && later.iter().all(|write| write.access.change != Change::Delete)
        && !values.flat_map(|value| words::tokens(value)).any(|word| new_names.contains(word))
}

/// Whether a write has noted a failure only in a column that the user ignores, so that all rows say that the work is done.
fn is_ignored(note: &RowWrite, run: &History, reference: &History, baseline: &Baseline) -> bool {
    let mut tables = run.tables.iter().flatten();
    let sets_ignored_column = tables.any(|table| {
        let read_count = table.columns.iter().filter(|column| note.assigns(&column.name)).count();
        note.goes_to(&table.role, &table.path)
            && !table.rows.is_empty()
            && read_count < note.access.fields.len()
    });
    sets_ignored_column
        && layout::differences(run, reference, &baseline.layout).is_some_and(|all| all.is_empty())
}

/// The rows that record something which the reference does not.
pub(super) struct Marks<'a> {
    /// Each with the index of its table.
    failed: Vec<(usize, &'a RowDifference)>,
    waiting: Vec<(usize, &'a RowDifference)>,
    unknown: Vec<(usize, &'a RowDifference)>,
    tables: &'a [TableDifference],
}

impl<'a> Marks<'a> {
    /// `new_names` are the names that only the run has written.
    pub(super) fn of(
        tables: &'a [TableDifference],
        run: &History,
        reference: &History,
        new_names: &Words,
    ) -> Self {
        let mut marks =
            Self { failed: Vec::new(), waiting: Vec::new(), unknown: Vec::new(), tables };
        for (index, table) in tables.iter().enumerate() {
            let own_writes =
                run.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
            let novel: Vec<_> =
                own_writes.filter(|write| kinds::statement_count(reference, write) == 0).collect();
            // A time such as `failed_at` has no word.
            let is_set_by_novel_write = |row: &RowDifference| {
                row.differing_fields().any(|(column, _)| {
                    row.values_of(&column.name)[1].is_none()
                        && novel.iter().any(|write| {
                            write.call.is_some()
                                && (row.usual.is_none() || write.assigns(&column.name))
                        })
                })
            };
            for row in &table.rows {
                if values::row_waits(row) {
                    marks.waiting.push((index, row));
                } else if failure_of(row).is_some() {
                    marks.failed.push((index, row));
                } else if values::has_word(row, new_names) || is_set_by_novel_write(row) {
                    marks.unknown.push((index, row));
                }
            }
        }
        marks
    }

    pub(super) fn is_empty(&self) -> bool {
        self.failed.is_empty() && self.unknown.is_empty()
    }

    /// Whether a row waits for a person, or one that the reference has too ends in a state of failure.
    pub(super) fn has_ended_row(&self) -> bool {
        !self.waiting.is_empty() || self.failed.iter().any(|(_, row)| row.usual.is_some())
    }

    /// The tables with a state of failure, each with only those rows.
    pub(super) fn failed_tables(&self) -> Vec<TableDifference> {
        self.by_table(self.failed.iter().copied())
    }

    pub(super) fn notices(&self, run: &History, baseline: &Baseline) -> Vec<Notice> {
        let marked = self.failed.iter().chain(&self.waiting).chain(&self.unknown);
        marked
            .filter_map(|(index, row)| Notice::of_row(&self.tables[*index], row, run, baseline))
            .collect()
    }

    /// A doubt for each table whose marks nothing explains.
    pub(super) fn doubts(
        &self,
        run: &History,
        bounds: Bounds<'_>,
        baseline: &Baseline,
    ) -> Vec<RowViolation> {
        let owner = |index: usize, row| {
            Notice::of_row(&self.tables[index], row, run, baseline)
                .unwrap_or_default()
                .owner()
                .clone()
        };
        // A line in a log that says `error` does not end the job whose own row says `retrying`.
        let is_explained = |(index, row): &(usize, &'a RowDifference)| {
            self.failed.iter().chain(&self.waiting).any(|(other_index, other)| {
                let has_ended = other.usual.is_some() || values::row_waits(other);
                match run.works().relation_between(&owner(*index, row), &owner(*other_index, other))
                {
                    Relation::Apart => false,
                    _ if row.usual.is_none() => true,
                    Relation::Same => has_ended,
                    Relation::Uncertain => has_ended && other_index != index,
                }
            })
        };
        let mut tables =
            self.by_table(self.unknown.iter().copied().filter(|mark| !is_explained(mark)));
        let reversal_count = reversals(run).saturating_sub(reversals(bounds.most));
        tables.retain(|table| table.rows.len() > reversal_count);
        // One job may mark several tables, and the row that it has changed says most.
        if tables.iter().any(has_changed_row) {
            tables.retain(has_changed_row);
        }
        let doubt = |table| RowViolation {
            breach: RowBreach::GivenUp,
            table,
            write: None,
            is_against_least: bounds.least.is_some(),
            doubt: Some(Doubt::FailedState),
        };
        tables.into_iter().map(doubt).collect()
    }

    fn by_table(
        &self,
        rows: impl Iterator<Item = (usize, &'a RowDifference)>,
    ) -> Vec<TableDifference> {
        let tables = group(rows, |(index, _)| *index).into_iter();
        let table = |(index, rows): (usize, Vec<(usize, &RowDifference)>)| TableDifference {
            rows: rows.into_iter().map(|(_, row)| row.clone()).collect(),
            ..self.tables[index].clone()
        };
        tables.map(table).collect()
    }
}

/// The notices of the rows that wait for a person.
pub(crate) fn waiting(
    tables: &[TableDifference],
    run: &History,
    baseline: &Baseline,
) -> Vec<Notice> {
    let mut notices = Vec::new();
    for table in tables {
        let rows = table.rows.iter().filter(|row| values::row_waits(row));
        notices.extend(rows.filter_map(|row| Notice::of_row(table, row, run, baseline)));
    }
    notices
}

/// The notices of all marked rows, and whether one [has ended](Marks::has_ended_row) its work.
pub(crate) fn notices(
    run: &History,
    reference: &History,
    baseline: &Baseline,
) -> (Vec<Notice>, bool) {
    let tables = layout::differences(run, reference, &baseline.layout).unwrap_or_default();
    notices_in(&tables, run, reference, baseline)
}

/// Like [`notices`], among the rows of these tables.
pub(crate) fn notices_in(
    tables: &[TableDifference],
    run: &History,
    reference: &History,
    baseline: &Baseline,
) -> (Vec<Notice>, bool) {
    let marks = Marks::of(tables, run, reference, &baseline.write_kinds.new_names(run));
    (marks.notices(run, baseline), marks.has_ended_row())
}

fn has_changed_row(table: &TableDifference) -> bool {
    table.rows.iter().any(|row| row.usual.is_some())
}

fn reversals(history: &History) -> usize {
    history.writes.iter().filter(|write| write.write.reverses && write.is_cancelled).count()
}
