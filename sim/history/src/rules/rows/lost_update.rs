//! A write from an older read that has erased another's change, as the log of changes shows it.
//!
//! For example, two jobs read `done = []`. One writes `[moth]`, the other then writes `[wasp]`, and the reference ends with
//! both. If it ended with only one, each write might be meant to replace the value, and either order would be right.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::words;

use crate::changes::{ItemId, StoreChange, Version};
use crate::history::History;
use crate::rows::{TableDifference, id_of};
use crate::snapshot::{outer_field, table_of};
use crate::text::group;

/// Whether that explains a column in which a table differs. The row must have the same key in both runs.
pub(super) fn is_in(table: &TableDifference, run: &History, reference: &History) -> bool {
    let columns: BTreeSet<_> =
        table.rows.iter().flat_map(|row| &row.columns).map(|column| outer_field(column)).collect();
    if columns.is_empty() {
        return false;
    }
    let usual_rows = changes_by_row(table, reference);
    changes_by_row(table, run).iter().any(|(row, own)| {
        usual_rows.get(row).is_some_and(|usual| {
            columns.iter().any(|column| {
                let cell = Cell { column, own, usual };
                own.array_windows().any(|pair| cell.is_erased(*pair, run) == Some(true))
            })
        })
    })
}

fn changes_by_row<'a>(
    table: &TableDifference,
    run: &'a History,
) -> BTreeMap<&'a ItemId, Vec<&'a StoreChange>> {
    let changes = run.changes.iter().map(|change| &**change).filter(|change| {
        !change.item.primary_key().is_empty()
            && table_of(change, run).is_some_and(|own| id_of(own) == table.id())
    });
    group(changes, |change| &change.item)
}

/// One column of a row, with the row's changes in the run and in the reference.
struct Cell<'a> {
    column: &'a str,
    own: &'a [&'a StoreChange],
    usual: &'a [&'a StoreChange],
}

impl<'a> Cell<'a> {
    fn value(&self, version: Option<&'a Version>) -> Option<&'a str> {
        Some(version?.get(self.column)?.first()?)
    }

    fn number(&self, version: Option<&'a Version>) -> Option<i128> {
        self.value(version)?.parse().ok()
    }

    /// `None` if a value is not known.
    fn is_erased(&self, [first, second]: [&'a StoreChange; 2], run: &History) -> Option<bool> {
        let versions = [
            &first.before,
            &first.after,
            &second.after,
            &self.own.last()?.after,
            &self.usual.last()?.after,
        ]
        .map(Option::as_ref);
        let [older, lost] = [self.value(versions[0])?, self.value(versions[1])?];
        let is_missing =
            if let [Some(older), Some(lost), Some(written), Some(end), Some(usual_end)] =
                versions.map(|version| self.number(version))
            {
                let mut usual_steps = self.usual.iter().filter_map(|change| {
                    self.number(change.after.as_ref())?
                        .checked_sub(self.number(change.before.as_ref())?)
                });
                lost != older
                    && written != older
                    && usual_end.checked_sub(end)? == lost.checked_sub(older)?
                    && usual_steps.any(|step| Some(step) == written.checked_sub(older))
            } else {
                let [older, lost, written, end, usual_end] =
                    versions.map(|version| -> BTreeSet<_> {
                        self.value(version).into_iter().flat_map(words::tokens).collect()
                    });
                let gains = [&lost - &older, &written - &older];
                gains.iter().all(|gain| !gain.is_empty() && gain.is_subset(&usual_end))
                    && gains[0].is_disjoint(&written)
                    && gains[0].is_disjoint(&end)
            };
        Some(is_missing && last_read(second, [older, lost], run) == Some(older))
    }
}

/// Which of two values the author of a change has received last before it.
fn last_read<'a>(change: &StoreChange, values: [&'a str; 2], run: &History) -> Option<&'a str> {
    let write = change.call()?;
    let sender = &run.operations[write];
    (0..write).rev().find_map(|index| {
        let call = &run.operations[index];
        if call.host.name != sender.host.name || call.thread != sender.thread {
            return None;
        }
        let mut returned = run.cells()[index].as_ref()?.returned.iter().flatten();
        returned.find_map(|cell| values.into_iter().find(|value| *value == cell.value))
    })
}
