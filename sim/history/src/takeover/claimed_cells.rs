//! The cells of a job's own row that a claim has written last, such as its owner or its count of attempts.
//!
//! A poll that writes is a claim. If it only lists jobs, the attempt's first write is one for each row that the attempt
//! changes again. Otherwise that write may be the job's result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::jobs::Jobs;
use crate::changes::StoreChange;
use crate::history::History;
use crate::snapshot::{changed_row_key, table_of};
use crate::text::group;

#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct ClaimedCell {
    /// The role of its host, and the name of its table.
    pub(crate) store: Arc<str>,
    pub(crate) table: String,
    /// That of its row in a [snapshot](crate::snapshot).
    pub(crate) key: String,
    pub(crate) column: String,
}

impl Jobs<'_> {
    /// Only a store's log shows them.
    pub(crate) fn claimed_cells(&self, run: &History) -> BTreeSet<ClaimedCell> {
        let by_call = group(run.changes.iter().map(Arc::as_ref), |change| change.call());
        let changes_by = |call: usize| by_call.get(&Some(call)).into_iter().flatten().copied();
        let mut by_claims = BTreeSet::<*const StoreChange>::new();
        for attempt in &self.attempts_in(run).claims {
            let mut writes = attempt.calls().filter(|call| changes_by(*call).next().is_some());
            let Some(first) = writes.next() else { continue };
            let later: BTreeSet<_> = writes
                .flat_map(changes_by)
                .map(|change| (&change.collection, &change.item))
                .collect();
            let claimed = changes_by(first).filter(|change| {
                first == attempt.call || later.contains(&(&change.collection, &change.item))
            });
            by_claims.extend(claimed.map(std::ptr::from_ref));
        }
        let mut last_changes = BTreeMap::new();
        for change in &run.changes {
            for column in change.updated_fields() {
                last_changes
                    .insert((&change.store, &change.collection, &change.item, column), change);
            }
        }
        last_changes.retain(|_, change| by_claims.contains(&Arc::as_ptr(change)));
        let cells = last_changes.into_iter().filter_map(|((store, _, _, column), change)| {
            let table = table_of(change, run)?;
            Some(ClaimedCell {
                store: Arc::clone(store),
                table: table.name.clone(),
                key: changed_row_key(table, change),
                column: column.clone(),
            })
        });
        cells.collect()
    }
}
