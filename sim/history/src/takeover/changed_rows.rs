//! Tells jobs apart by the rows that their attempts change, as the stores' logs show them.
//!
//! For example, only one fault-free attempt changes row 7 of `jobs`. An attempt that changes that row during the stall
//! is at the same job, even if no message has its id. Only a row that exists at the stall counts, because a later one
//! may get another key in each run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::attempts::Attempts;
use crate::changes::{ItemId, StoreChange};
use crate::history::History;
use crate::text::group;
use crate::work::claims::Claim;

/// The role of its store, the path of its table and its key.
type RowId = (Arc<str>, Arc<str>, ItemId);

pub(super) type Rows = BTreeSet<RowId>;

/// The rows that each call has changed, itself or through the server that handles it.
pub(super) struct ChangedRows(BTreeMap<usize, Rows>);

fn row_of(change: &StoreChange) -> RowId {
    (Arc::clone(&change.store), Arc::clone(&change.collection), change.item.clone())
}

impl ChangedRows {
    pub(super) fn of(run: &History) -> Self {
        let mut by_call = BTreeMap::<_, Rows>::new();
        for (index, act) in run.acts().iter().enumerate() {
            let changes = run.writes_of_act(index).iter().flat_map(|write| &write.changes);
            let handler = if let [handler] = act.handlers[..] { Some(handler) } else { None };
            for change in changes.filter(|one| !one.is_void() && !one.item.primary_key().is_empty())
            {
                for call in handler.into_iter().chain([index]) {
                    by_call.entry(call).or_default().insert(row_of(change));
                }
            }
        }
        Self(by_call)
    }

    pub(super) fn of_attempt(&self, attempt: &Claim) -> Rows {
        attempt.calls().filter_map(|call| self.0.get(&call)).flatten().cloned().collect()
    }
}

/// For each attempt of a fault-free run, the rows that only it changes.
pub(super) fn own_rows(usual: &Attempts<'_>, stalled_ns: u64) -> Vec<Rows> {
    let history = usual.history;
    let changed = ChangedRows::of(history);
    let mut all: Vec<_> = usual.claims.iter().map(|attempt| changed.of_attempt(attempt)).collect();
    let counts = group(all.iter().flatten(), |row| *row).into_iter();
    let mut shared: Rows =
        counts.filter(|(_, own)| own.len() > 1).map(|(row, _)| row.clone()).collect();
    let later = history.changes.iter().filter(|one| one.before.is_none() && one.at_ns > stalled_ns);
    shared.extend(later.map(|change| row_of(change)));
    // What a worker writes by itself outside its jobs is its own record, such as its entry in a registry.
    let of_jobs: BTreeSet<_> = usual.claims.iter().flat_map(Claim::calls).collect();
    let workers: BTreeSet<_> = of_jobs.iter().map(|call| &usual.call(*call).host.name).collect();
    for (call, rows) in changed.0.range(..history.operations.len()) {
        if !of_jobs.contains(call)
            && workers.contains(&usual.call(*call).host.name)
            && history.acts()[*call].handlers.is_empty()
        {
            shared.extend(rows.iter().cloned());
        }
    }
    for rows in &mut all {
        rows.retain(|row| !shared.contains(row));
    }
    all
}
