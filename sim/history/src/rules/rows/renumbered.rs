//! Recognises the ids of a counter in memory, which starts again with its process.
//!
//! After a restart, a server stores `request_id = 1` for its second request. The work is assumed to be complete if nothing
//! else differs, and the table was written as often as usual. The kinds of those writes may differ, because a file shows an
//! upsert as an insert or as an update. Only the column's name says that it is an id, so this raises a doubt.

use holdover_wire::Change;

use crate::history::History;
use crate::rows::{RowDifference, TableDifference, kinds};

/// Whether a table differs only in such ids.
pub(super) fn is_renumbered(table: &TableDifference, run: &History, reference: &History) -> bool {
    let upserts = |history| {
        kinds::writes_to(history, table).filter(|write| write.access.change != Change::Delete)
    };
    let has_only_lower_ids = |row: &RowDifference| {
        !row.columns.is_empty() && row.columns.iter().all(|column| is_lower_id(row, column, run))
    };
    table.rows.iter().all(has_only_lower_ids)
        && upserts(run).count() >= upserts(reference).count()
        && upserts(run).any(|write| run.has_stopped(&write.writer.name, [0, write.at_ns]))
}

fn is_lower_id(row: &RowDifference, column: &str, run: &History) -> bool {
    let [Some(own), Some(usual)] = row.values_of(column) else { return false };
    let numbers = own.parse::<u64>().ok().zip(usual.parse::<u64>().ok());
    // A link is compared by the values of its parent instead of its number.
    let is_link = row.values.iter().flatten().all(|compared| compared != own);
    row.may_have_id_in(column)
        && numbers.is_some_and(|(own, usual)| own < usual)
        && !is_link
        && run.requests.iter().all(|request| !request.tokens.contains(usual))
}
