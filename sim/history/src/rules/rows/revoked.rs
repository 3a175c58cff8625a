//! Finds the rows in which a failed state has replaced a finished result.
//!
//! For example, a successor sets task 7 to `completed`, and the replaced worker then sets it to `failed`. Work that is
//! complete cannot have failed, so that state is wrong. The caller must know that no write and no effect is missing,
//! and that nothing was taken back.

use holdover_wire::{Cell, Change};

use super::failed_states::failed_column;
use crate::history::History;
use crate::rows::{RowDifference, RowWrite, TableDifference, kinds};
use crate::work::Attempt;

/// Those rows of a table, if it has any.
pub(super) fn rows(table: &TableDifference, run: &History) -> Option<TableDifference> {
    let mut revoked = table.clone();
    revoked.rows.retain(|row| {
        let Some(column) = failed_column(row) else { return false };
        let Some(result) = row.values_of(column)[1] else { return false };
        let result = Cell::new(Some(column), result);
        // The result may have been stored ahead of a write whose outcome no state shows.
        kinds::writes_to(run, table).any(|write| {
            sets(write, row, &result, run) && !Attempt::of(run, write).has_unread_write
        })
    });
    (!revoked.rows.is_empty()).then_some(revoked)
}

/// Whether an update names a row by its whole key, and sets this value.
fn sets(write: &RowWrite, row: &RowDifference, value: &Cell, run: &History) -> bool {
    let Some(cells) = run.cells_of(write) else { return false };
    let mut key = row.own.iter().flatten().filter(|(column, _)| column.is_key).peekable();
    write.access.change == Change::Set
        && value.column.as_ref().is_some_and(|column| write.assigns(column))
        && cells.written.iter().flatten().any(|cell| cell == value)
        && key.peek().is_some()
        && key.all(|(column, own)| {
            cells
                .conditions
                .contains(&Cell::new(Some(&column.name), own.as_deref().unwrap_or_default()))
        })
}
