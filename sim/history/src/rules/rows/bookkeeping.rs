//! Compares rows apart from the bookkeeping of work that is complete: what a claim sets, and a gap in a sequence.

use holdover_standin::words;
use memchr::memmem;

use super::claims::Claims;
use crate::diff::layout::Layout;
use crate::diff::pairing::has_grown_by;
use crate::history::History;
use crate::operation::Operation;
use crate::rows::evidence;
use crate::rows::{RowDifference, TableDifference, kinds};

/// The compared tables that differ in anything else. `None` unless the rows of both runs were read.
pub(in crate::rules) fn differences(
    run: &History,
    reference: &History,
    layout: &Layout,
) -> Option<Vec<TableDifference>> {
    let mut tables = evidence::differences(run, reference, layout)?;
    if tables.is_empty() {
        return Some(tables);
    }
    let claims = Claims::of(reference);
    let gap_count = draws(run).count().saturating_sub(draws(reference).count());
    for table in &mut tables {
        let mut rows = std::mem::take(&mut table.rows);
        rows.retain_mut(|row| {
            let mut columns = row.columns.clone();
            columns.retain(|column| {
                let values = row.values_of(column);
                !claims.explain(table, column, values, [run, reference])
                    && !is_after_gap(values, gap_count, table, run)
            });
            row.columns = columns;
            row.own.is_none() || row.usual.is_none() || !row.columns.is_empty()
        });
        for row in rows {
            if is_copy(&row, table, reference) {
                table.rows.extend(row.apart());
            } else {
                table.rows.push(row);
            }
        }
    }
    tables.retain(|table| !table.rows.is_empty());
    Some(tables)
}

/// Whether one work's second copy of a row was taken for a version of the row that another work lacks.
fn is_copy(row: &RowDifference, table: &TableDifference, reference: &History) -> bool {
    let is_fixed =
        |column: &String| !kinds::writes_to(reference, table).any(|write| write.assigns(column));
    row.equals_other && row.has_twin && row.columns.iter().any(is_fixed)
}

/// The statements that take the next number of a sequence. A rollback does not return it.
fn draws(history: &History) -> impl Iterator<Item = &Operation> {
    history.operations.iter().filter(|call| {
        call.delivery.arrived_ns.is_some()
            && call.access.as_ref().is_some_and(|access| access.draws_number())
    })
}

/// Whether a value has a later number of a sequence, of which the run has drawn `gap_count` more.
fn is_after_gap(
    values: [Option<&str>; 2],
    gap_count: usize,
    table: &TableDifference,
    run: &History,
) -> bool {
    let [Some(own), Some(usual)] = values else { return false };
    let has_drawn = |number: &str| {
        draws(run).any(|draw| {
            let number = number.trim_start_matches('0').as_bytes();
            let inserts = draw.access.as_ref().is_some_and(|access| {
                access.change == holdover_wire::Change::Add
                    && crate::rows::names_table(&access.collection, &table.path)
            });
            inserts || memmem::find(&draw.returned.concat(), number).is_some()
        })
    };
    let mut pairs = words::tokens(own).zip(words::tokens(usual));
    gap_count > 0
        && has_grown_by(own, usual, gap_count)
        && pairs.all(|(own, usual)| own == usual || has_drawn(own))
}
