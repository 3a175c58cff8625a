//! Tells a difference that may only annotate a task from one in its result. Such a difference is a doubt, never a pass.
//!
//! A task that is repeated rightly adds a line to its log, or raises a version. But `seats = seats + 1` looks like a
//! version, and a second row in `fulfilments` like a line in a log. So what else the task does decides first: its only
//! change is its result, whatever that is called. An amount is a result too.
//!
//! That leaves a row without an amount beside other work, and no write shows whether that is a log. It counts as one if a
//! trigger writes it, if its request may be repeated by its method, or if its table [is named like one](suggests_log).

use std::cell::LazyCell;

use holdover_wire::Change;

use super::claims::Claims;
use crate::history::History;
use crate::operation::Operation;
use crate::rows::days::day_of;
use crate::rows::id_of;
use crate::rows::{RowDifference, RowWrite, TableDifference, kinds, suggests_log};
use crate::text::response_status;
use crate::work::Attempt;

/// Whether a table is named like a log, and each task that writes it has other work.
pub(in crate::rules) fn is_log(history: &History, role: &str, path: &str) -> bool {
    let mut writes = history.row_writes.iter().filter(|write| write.goes_to(role, path));
    suggests_log(path)
        && writes.all(|write| {
            let attempt = Attempt::of(history, write);
            attempt.has_effect
                || attempt.has_unread_write
                || attempt.other_writes().any(|other| !other.goes_to(role, path))
        })
}

/// Whether the rows in which `table` differs from `reference` may only annotate other work. `all` are the tables that differ.
pub(super) fn is_annotation(
    table: &TableDifference,
    all: &[TableDifference],
    reference: &History,
) -> bool {
    let has_amount = || table.rows.iter().any(|row| has_amount(row, reference));
    if is_log(reference, &table.role, &table.path) {
        return !has_amount() || is_history_of_other_table(table, reference);
    }
    let only_adds = table.rows.iter().all(|row| row.usual.is_none());
    let is_named = kinds::writes_to(reference, table).any(|write| write.inserts_into(&table.path));
    let is_by_product = |write: &RowWrite| {
        let is_right = |other: &RowWrite| {
            other.access.change.is_direct()
                && all.iter().all(|table| !other.goes_to(&table.role, &table.path))
        };
        if !write.goes_to(&table.role, &table.path) {
            // Only a trigger adds to a table that no statement names.
            return !is_named && is_right(write);
        }
        let attempt = Attempt::of(reference, write);
        if write.is_triggered && !is_named {
            return attempt.earlier.iter().any(|other| other.call == write.call && is_right(other));
        }
        let is_replaced = |other: &&RowWrite| other.access.change != Change::Add;
        attempt.request.is_some_and(Operation::has_idempotent_method)
            && (attempt.other_writes().any(is_right) || attempt.earlier.iter().any(is_replaced))
    };
    only_adds && !has_amount() && kinds::writes_to(reference, table).any(is_by_product)
}

/// Whether a number that `write` raises may count the attempts at other work, or be the version of other columns.
pub(super) fn is_beside_other_work(
    write: &RowWrite,
    row: &RowDifference,
    column: &str,
    reference: &History,
    claims: &Claims,
) -> bool {
    let statement = write.call.and_then(|call| reference.operations[call].access.as_ref());
    let is_of_function = statement.is_some_and(|access| !access.change.is_direct());
    // A trigger may set further columns of the row, which are not what the statement is for.
    let access = statement.filter(|_| !is_of_function && !write.is_secondary);
    let fields = &access.unwrap_or(&write.access).fields;
    let sets_other_data = row.own.iter().flatten().any(|(other, value)| {
        other.name != column
            && fields.iter().any(|field| field.eq_ignore_ascii_case(&other.name))
            && value.as_deref().and_then(day_of).is_none()
    });
    let attempt = Attempt::of(reference, write);
    write.is_indirect()
        || write.is_triggered
        || is_of_function && attempt.other_writes().any(|other| other.call == write.call)
        || sets_other_data
        || attempt.has_effect
        || attempt.has_unread_write && attempt.request.is_some()
        || attempt
            .other_writes()
            .any(|other| other.shape != write.shape && !claims.is_of_queue(other))
}

/// Whether a row differs in a number that is no id, flag, time or status of a response.
pub(in crate::rules) fn has_amount(row: &RowDifference, history: &History) -> bool {
    let keys = LazyCell::new(|| history.keys());
    let sent = LazyCell::new(|| history.sent_words());
    let is_status = |value: &str| {
        let requests = history.operations.iter();
        let mut statuses = requests.filter_map(|call| response_status(&call.returned));
        statuses.any(|status| value.parse() == Ok(status)) && !sent.contains(value)
    };
    let mut fields = row.own.as_ref().or(row.usual.as_ref()).into_iter().flatten();
    fields.any(|(column, value)| {
        let Some(value) = value.as_deref() else { return false };
        if !row.columns.is_empty() {
            return row.columns.contains(&column.name) && row.differs_in_number(&column.name);
        }
        value.parse::<f64>().is_ok()
            && !matches!(value, "0" | "1")
            && row.values.iter().flatten().any(|compared| compared == value)
            && day_of(value).is_none()
            && !keys.contains(value)
            && !is_status(value)
    })
}

/// Whether a table has every column of another, as one does that keeps the other's earlier versions.
fn is_history_of_other_table(table: &TableDifference, history: &History) -> bool {
    let tables = || history.tables.iter().flatten();
    let Some(own) = tables().find(|own| id_of(own) == table.id()) else { return false };
    tables().any(|other| {
        let has_column = |name: &String| own.columns.iter().any(|column| column.name == *name);
        (2..own.columns.len()).contains(&other.columns.len())
            && other.columns.iter().all(|column| has_column(&column.name))
    })
}
