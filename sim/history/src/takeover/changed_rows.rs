//! Tells jobs apart by the rows that their claims change, as the stores' logs show them.
//!
//! For example, the stalled attempt has set `state = 'running'` in row 7 of `jobs`, and no other fault-free attempt writes
//! that row. An attempt that writes it during the stall is at the same job, even if no message has its id.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::attempts::Attempts;
use super::jobs::{Jobs, Stall};
use crate::changes::{ItemId, StoreChange};
use crate::history::History;
use crate::work::claims::Claim;

/// The role of its store, the path of its table and its key.
type RowId<'a> = (&'a str, &'a str, &'a ItemId);

fn row_of(change: &StoreChange) -> RowId<'_> {
    (&change.store, &change.collection, &change.item)
}

/// The rows that each call has written, itself or through the server that handles it. An equal value counts too.
pub(super) struct WrittenRows(BTreeMap<usize, Vec<Arc<StoreChange>>>);

impl WrittenRows {
    pub(super) fn of(run: &History) -> Self {
        let mut by_call = BTreeMap::<_, Vec<_>>::new();
        for (index, act) in run.acts().iter().enumerate() {
            let changes = run.writes_of_act(index).iter().flat_map(|write| &write.changes);
            let handler = if let [handler] = act.handlers[..] { Some(handler) } else { None };
            for change in changes.filter(|change| !change.item.primary_key().is_empty()) {
                for call in handler.into_iter().chain([index]) {
                    by_call.entry(call).or_default().push(Arc::clone(change));
                }
            }
        }
        Self(by_call)
    }

    fn by(&self, calls: impl Iterator<Item = usize>) -> impl Iterator<Item = &Arc<StoreChange>> {
        calls.filter_map(|call| self.0.get(&call)).flatten()
    }

    fn rows_by(&self, calls: impl Iterator<Item = usize>) -> BTreeSet<RowId<'_>> {
        self.by(calls).map(|change| row_of(change)).collect()
    }
}

/// What a stalled attempt has changed so far, in the rows that are its alone.
pub(super) struct HeldRows {
    held: Vec<Arc<StoreChange>>,
    /// The first writes of the other fault-free attempts, to rows that the stalled one never writes.
    of_other_claims: Vec<Arc<StoreChange>>,
}

impl HeldRows {
    /// `None` if there is no such row.
    pub(super) fn at(jobs: &Jobs<'_>, stall: Stall) -> Option<Self> {
        let usual = &jobs.usual;
        let written = WrittenRows::of(usual.history);
        let attempt = jobs.attempt(stall);
        let others = || usual.claims.iter().filter(|other| other.call != stall.claim);
        let shared = written.rows_by(others().flat_map(Claim::calls).chain(chores(usual)));
        let earlier = written.by(attempt.calls().filter(|call| *call < stall.step));
        let held = earlier.filter(|change| !change.is_void() && !shared.contains(&row_of(change)));
        let held: Vec<_> = held.cloned().collect();
        let own = written.rows_by(attempt.calls());
        let claims =
            others().filter_map(|other| other.calls().find(|call| written.0.contains_key(call)));
        let of_other_claims = written.by(claims).filter(|change| !own.contains(&row_of(change)));
        (!held.is_empty())
            .then(|| Self { held, of_other_claims: of_other_claims.cloned().collect() })
    }

    /// Whether an attempt is at the stalled job. `None` if its rows do not decide that, as when it puts that job back and
    /// takes another.
    pub(super) fn are_taken_by(&self, attempt: &Claim, written: &WrittenRows) -> Option<bool> {
        let rows = written.rows_by(attempt.calls());
        let is_written = |change: &Arc<StoreChange>| rows.contains(&row_of(change));
        if self.held.iter().any(is_written) {
            return (!self.of_other_claims.iter().any(is_written)).then_some(true);
        }
        // A claim that adds a row may add another for the same job.
        let has_sibling = |held: &Arc<StoreChange>| {
            held.before.is_some()
                && rows
                    .iter()
                    .any(|(store, table, _)| **store == *held.store && **table == *held.collection)
        };
        self.held.iter().any(has_sibling).then_some(false)
    }
}

/// The calls that workers make by themselves outside their jobs. They write such rows as a worker's entry in a registry.
fn chores(usual: &Attempts<'_>) -> impl Iterator<Item = usize> {
    let of_jobs: BTreeSet<_> = usual.claims.iter().flat_map(Claim::calls).collect();
    let workers: BTreeSet<_> = of_jobs.iter().map(|call| &usual.call(*call).host.name).collect();
    (0..usual.history.operations.len()).filter(move |call| {
        !of_jobs.contains(call)
            && workers.contains(&usual.call(*call).host.name)
            && usual.history.acts()[*call].handlers.is_empty()
    })
}
