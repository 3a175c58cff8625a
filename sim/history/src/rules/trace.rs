//! What the rows at the end show of a write that has noted a failure.
//!
//! For example, a job sets its source to `failed` and then to `fine`, and never stores its document. That is no record.

use holdover_standin::words;
use holdover_wire::Change;

use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::{RowWrite, evidence};

/// The clearest comes first.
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
        && evidence::differences(run, reference, &baseline.layout).is_some_and(|all| all.is_empty())
}
