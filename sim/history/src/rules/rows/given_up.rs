//! Rows that say that their work was given up.
//!
//! If work is missing and its row has a value that no reference writes, only the application knows what that means:
//! `declined` ends an order, but `retrying` promises more. So such a row raises a question, unless the user has declared
//! its value, the value is `failed`, `error` or `dead`, or the work's effects were taken back.
//!
//! A row speaks only for its own job. Another row of its table that is still `new` has stopped in silence, unless both
//! refer to the same parent, as the steps of one workflow do. Two orders of one customer do so too, so that raises a
//! question unless one task adds several rows.

use std::collections::BTreeSet;

use holdover_standin::words;
use holdover_wire::Change;

use super::task::Task;
use super::{Bounds, RowBreach, RowViolation, values};
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::HostKind;
use crate::outside::OutsideWrite;
use crate::rows::{Column, RowDifference, RowWrite, TableDifference, kinds, layout};
use crate::rules::violation::Doubt;
use crate::text::{ASSUMED_STATES, Words, group};

/// Among the declared values of a column, it stands for any but `NULL`.
pub const ANY_VALUE: &str = "*";

/// A shorter word may be a quantity that happens to equal another row's id.
pub(super) const NAME_CHARS_MIN: usize = 3;

/// The declared or assumed state of failure that a value of a column is.
pub(crate) fn failed_state<'a>(column: &'a Column, value: &str) -> Option<&'a str> {
    let mut declared = column.failed_values.iter().map(String::as_str);
    let assumed = || ASSUMED_STATES.into_iter().find(|state| state.eq_ignore_ascii_case(value));
    declared.find(|state| *state == value || *state == ANY_VALUE).or_else(assumed)
}

/// The column in which a row differs by a state of failure, and that state.
pub fn failure_of(row: &RowDifference) -> Option<(&str, &str)> {
    row.differing_fields()
        .find_map(|(column, value)| Some((column.name.as_str(), failed_state(column, value)?)))
}

/// Whether a write has noted a failure in a row, and later writes have left no trace of it. The row then
/// says that all is well.
///
/// A deleted row may have been dealt with, and a further request to a stand-in may have alerted an operator.
pub(crate) fn is_overwritten(
    note: &RowWrite,
    run: &History,
    reference: &History,
    baseline: &Baseline,
) -> bool {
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
        && run.writes.len() <= reference.writes.len()
        && !values.flat_map(|value| words::tokens(value)).any(|word| new_names.contains(word))
}

/// Whether a write has noted a failure only in a column that the user ignores, so that all rows say that the work is done.
pub(crate) fn is_ignored(
    note: &RowWrite,
    run: &History,
    reference: &History,
    baseline: &Baseline,
) -> bool {
    let mut tables = run.tables.iter().flatten();
    let sets_ignored_column = tables.any(|table| {
        let read_count = table.columns.iter().filter(|column| note.assigns(&column.name)).count();
        note.goes_to(&table.role, &table.path)
            && !table.rows.is_empty()
            && read_count < note.access.fields.len()
    });
    // A request to another route may have alerted an operator.
    let is_usual =
        |write: &OutsideWrite| reference.writes.iter().any(|usual| usual.route() == write.route());
    sets_ignored_column
        && run.writes.iter().all(is_usual)
        && layout::differences(run, reference, &baseline.layout).is_some_and(|all| all.is_empty())
}

/// The rows that record something which the reference does not.
pub(super) struct Marks<'a> {
    /// Each with the index of its table.
    failed: Vec<(usize, &'a RowDifference)>,
    unknown: Vec<(usize, &'a RowDifference)>,
    tables: &'a [TableDifference],
}

impl<'a> Marks<'a> {
    /// `new_names` are the names that only the run has written.
    pub(super) fn of(
        tables: &'a [TableDifference],
        run: &History,
        bounds: Bounds<'_>,
        new_names: &Words,
    ) -> Self {
        let mut marks = Self { failed: Vec::new(), unknown: Vec::new(), tables };
        for (index, table) in tables.iter().enumerate() {
            let own_writes =
                run.row_writes.iter().filter(|write| write.goes_to(&table.role, &table.path));
            let novel: Vec<_> = own_writes
                .filter(|write| kinds::statement_count(bounds.most, write) == 0)
                .collect();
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
            for row in table.rows.iter().filter(|row| !values::row_waits(row)) {
                if failure_of(row).is_some() {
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

    /// Whether a row that the reference has too ends in a state of failure.
    pub(super) fn has_failed_row(&self) -> bool {
        self.failed.iter().any(|(_, row)| row.usual.is_some())
    }

    /// The tables with a state of failure, each with only those rows.
    pub(super) fn failed_tables(&self) -> Vec<TableDifference> {
        self.by_table(self.failed.iter().copied())
    }

    /// The rows that are behind, beside a marked or waiting row of another job.
    pub(super) fn bystanders(&self) -> Option<TableDifference> {
        let marked = || self.failed.iter().chain(&self.unknown);
        let mut rows = Vec::new();
        for (index, table) in self.tables.iter().enumerate() {
            let neighbours: Vec<_> = marked()
                .filter(|(own, _)| *own == index)
                .map(|(_, row)| *row)
                .chain(table.rows.iter().filter(|row| values::row_waits(row)))
                .filter(|row| row.usual.is_some())
                .collect();
            let is_bystander = |row: &&RowDifference| {
                !neighbours.is_empty()
                    && is_behind(row)
                    && !values::row_waits(row)
                    && neighbours.iter().all(|other| !are_of_one_job(row, other))
            };
            rows.extend(table.rows.iter().filter(is_bystander).map(|row| (index, row)));
        }
        self.by_table(rows.into_iter()).into_iter().next()
    }

    /// A question for each table whose marks nothing explains.
    pub(super) fn questions(&self, run: &History, bounds: Bounds<'_>) -> Vec<RowViolation> {
        // A line in a log that says `error` does not end the job whose own row says `retrying`.
        let is_explained = |(index, row): &(usize, &RowDifference)| {
            self.failed.iter().any(|(other_index, other)| {
                row.usual.is_none()
                    || other.usual.is_some() && (other_index != index || are_of_one_job(row, other))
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
        let question = |table| RowViolation {
            breach: RowBreach::GivenUp,
            table,
            write: None,
            is_against_least: bounds.least.is_some(),
            doubt: Some(Doubt::FailedState),
        };
        tables.into_iter().map(question).collect()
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

/// The rows of a table that are behind or missing, if only rows of other tables wait or record a failure, and share no value with
/// them. They may belong to another job, or to the same one through a third table.
pub(super) fn unrelated_rows(
    table: &TableDifference,
    all: &[TableDifference],
    new_names: &Words,
) -> Option<TableDifference> {
    let is_marked = |row: &&RowDifference| {
        values::row_waits(row) || failure_of(row).is_some() || values::has_word(row, new_names)
    };
    let marked: Vec<_> = all.iter().flat_map(|other| &other.rows).filter(is_marked).collect();
    if marked.is_empty() || table.rows.iter().any(|row| is_marked(&row)) {
        return None;
    }
    let is_related = |row: &RowDifference| marked.iter().any(|other| share_id(row, other));
    // A missing row need not name its job, unless others of its table do.
    let names_jobs = table.rows.iter().any(is_related);
    let mut unrelated = table.clone();
    unrelated
        .rows
        .retain(|row| (is_behind(row) || row.own.is_none() && names_jobs) && !is_related(row));
    (!unrelated.rows.is_empty()).then_some(unrelated)
}

/// The rows of a table that are behind, and have the parent of a row that waits or has failed, although the reference
/// does not add them together.
pub(super) fn siblings(
    table: &TableDifference,
    reference: &History,
    new_names: &Words,
) -> Option<TableDifference> {
    let has_ended = |row: &RowDifference| values::row_waits(row) || failure_of(row).is_some();
    let ended: Vec<_> =
        table.rows.iter().filter(|row| row.usual.is_some() && has_ended(row)).collect();
    let mut siblings = table.clone();
    siblings.rows.retain(|row| {
        is_behind(row)
            && !has_ended(row)
            && !values::has_word(row, new_names)
            && ended.iter().any(|other| are_of_one_job(row, other))
    });
    (!siblings.rows.is_empty() && !are_added_together(table, reference)).then_some(siblings)
}

/// Whether one statement or one task of the reference's servers adds several rows to a table.
fn are_added_together(table: &TableDifference, reference: &History) -> bool {
    // What precedes the first request only fills the table.
    let start_ns = reference.requests.first().map_or(0, |request| request.sending.sent_ns);
    let adds_row = |write: &RowWrite| {
        write.writer.kind == HostKind::Server
            && write.at_ns >= start_ns
            && write.goes_to(&table.role, &table.path)
            && (write.access.change == Change::Add || write.inserts_into(&table.path))
    };
    let inserts: Vec<_> = reference.row_writes.iter().filter(|write| adds_row(write)).collect();
    inserts.iter().any(|write| {
        inserts.len() < table.rows.len() || Task::of(reference, write).other_writes().any(adds_row)
    })
}

/// Whether both runs have a row, and it differs by more than its amounts.
fn is_behind(row: &RowDifference) -> bool {
    row.columns.iter().any(|column| !row.differs_in_number(column))
}

/// Whether either of two rows of different tables refers to the other, or both to a third.
pub(super) fn share_id(row: &RowDifference, other: &RowDifference) -> bool {
    mentions(row, other) || mentions(other, row)
}

/// Whether a row has the key of another, or an id that the other refers to. In a table without a key, any value counts.
fn mentions(row: &RowDifference, other: &RowDifference) -> bool {
    // Generated ids agree only within one run, so a missing row is compared in the reference.
    let is_missing = row.own.is_none() || other.own.is_none();
    let [fields, others] =
        [row, other].map(|row| if is_missing { &row.usual } else { &row.own }.iter().flatten());
    let has_key = others.clone().any(|(column, _)| column.is_key);
    let ids = others.filter(|(column, _)| !has_key || column.is_key || column.may_refer());
    ids.filter_map(|(_, id)| id.as_deref()).any(|id| {
        fields
            .clone()
            .any(|(column, value)| value.as_deref().is_some_and(|value| has_id(column, value, id)))
    })
}

/// Whether a value has another row's id. A number may equal that by chance, as a quantity or the row's own id does.
fn has_id(column: &Column, value: &str, id: &str) -> bool {
    if column.is_serial || !words::contains_whole(value, id) {
        return false;
    }
    if value.parse::<f64>().is_err() || column.parent.is_some() {
        return true;
    }
    !column.name.eq_ignore_ascii_case("id") && (column.may_refer() || id.len() >= NAME_CHARS_MIN)
}

fn has_changed_row(table: &TableDifference) -> bool {
    table.rows.iter().any(|row| row.usual.is_some())
}

fn reversals(history: &History) -> usize {
    history.writes.iter().filter(|write| write.write.reverses && write.is_cancelled).count()
}

/// Whether two rows are the same, or have a common parent. A part of a compound key names a parent too.
fn are_of_one_job(row: &RowDifference, other: &RowDifference) -> bool {
    let parents = |row: &RowDifference| -> BTreeSet<(String, String)> {
        let links = row
            .own
            .iter()
            .flatten()
            .filter(|(column, _)| !column.is_serial && (column.may_refer() || column.is_key));
        links.filter_map(|(column, id)| Some((column.name.clone(), id.clone()?))).collect()
    };
    std::ptr::eq(row, other) || !parents(row).is_disjoint(&parents(other))
}
