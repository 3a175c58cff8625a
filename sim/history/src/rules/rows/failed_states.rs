//! The rows that say that their work will not finish.

use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::{ANY_VALUE, Column, RowDifference, evidence};
use crate::text::ASSUMED_STATES;

fn is_declared_failure(column: &Column, value: &str) -> bool {
    column.failed_values.iter().any(|state| state == value || state == ANY_VALUE)
}

/// The column in which a row differs by a declared state of failure, or by one such as `failed`.
pub(super) fn failed_column(row: &RowDifference) -> Option<&str> {
    let is_assumed = |value: &str| ASSUMED_STATES.iter().any(|one| one.eq_ignore_ascii_case(value));
    let mut fields = row.differing_fields();
    let (column, _) =
        fields.find(|(column, value)| is_declared_failure(column, value) || is_assumed(value))?;
    Some(&column.name)
}

/// Whether it waits for a person, unlike the reference's row.
pub(super) fn waits(row: &RowDifference) -> bool {
    row.differing_fields()
        .any(|(column, value)| column.waiting_values.iter().any(|state| state == value))
}

/// Whether the user has declared its state.
pub(super) fn is_declared(row: &RowDifference) -> bool {
    waits(row) || row.differing_fields().any(|(column, value)| is_declared_failure(column, value))
}

/// Whether it waits, or has failed. A further row that says `error` may only be a line in a log.
pub(crate) fn has_ended(row: &RowDifference) -> bool {
    waits(row) || row.usual.is_some() && failed_column(row).is_some()
}

pub(crate) fn has_ended_row(run: &History, reference: &History, baseline: &Baseline) -> bool {
    let tables = evidence::differences(run, reference, &baseline.layout).unwrap_or_default();
    tables.iter().flat_map(|table| &table.rows).any(has_ended)
}
