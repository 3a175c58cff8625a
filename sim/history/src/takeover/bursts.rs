//! The experiments that show who has changed an item with several possible writers.
//!
//! A *burst* is a period in which the old attempt writes without a pause. Two further runs stop the worker just before
//! and after each one. They are repetitions of the same run, so an item that is the same in both was not changed by that
//! burst. Keys also change by expiry and by scripts that do not name them, so both runs read those when the burst ends,
//! and the first is a [control](super::control).

use std::collections::BTreeSet;

use super::late::{Evidence, LateCall, LateChange, OldAttempt, Period};

/// Each burst costs up to two runs. Those that end at a suspect may double this.
const BURSTS_MAX: usize = 8;
const PAUSE_MIN_NS: u64 = 50_000_000;
/// The worker is stopped this long before it would start a burst.
const LEAD_NS: u64 = 1_000_000;

/// The items that differ between the two runs of a burst. `None` if one cannot be read.
type Observe<'a> = &'a dyn Fn(&Period) -> Option<Vec<LateChange>>;

impl OldAttempt<'_> {
    /// Keeps each change that `is_open` only if a burst changes its item.
    pub(super) fn narrowed(
        &self,
        changes: Vec<LateChange>,
        is_open: fn(&LateChange) -> bool,
        observe: Observe<'_>,
    ) -> Vec<LateChange> {
        let open: Vec<_> = changes.iter().filter(|change| is_open(change)).collect();
        let observed: Option<Vec<_>> = self.bursts(&open).iter().map(observe).collect();
        let Some(observed) = observed else {
            // A worker that is stopped within a transaction may hold a lock that keeps the rows from being read.
            let unplaced = changes.into_iter().map(|mut change| {
                if is_open(&change) {
                    change.evidence = change.evidence.max(Evidence::Coincidence);
                }
                change
            });
            return unplaced.collect();
        };
        let confirmed = changes.into_iter().filter_map(|change| {
            if !is_open(&change) {
                return Some(change);
            }
            let alike = observed
                .iter()
                .flatten()
                .filter(|one| one.is_of_same_item(&change) && one.evidence != Evidence::Outweighed);
            let best = alike.max_by_key(|one| (!one.fields().is_empty(), one.evidence))?;
            // Whether an item is new depends on the state in which the worker has resumed.
            if change.before.is_some() == best.before.is_some() {
                return Some(best.clone());
            }
            Some(LateChange {
                call: best.call,
                evidence: best.evidence.min(Evidence::Shared),
                ..change
            })
        });
        confirmed.collect()
    }

    /// The bursts of its writes to the roles that have `open` changes.
    fn bursts(&self, open: &[&LateChange]) -> Vec<Period> {
        let roles: BTreeSet<_> = open.iter().map(|change| &*change.collection.role).collect();
        // A suspect is the write that names a key best. An expiry or another write may soon hide its work.
        let suspects: BTreeSet<_> =
            open.iter().filter(|change| change.is_of_key()).map(|one| one.call.index).collect();
        let mut bursts = Vec::<Period>::new();
        let mut deadline_ns = u64::MAX;
        for late in self.unlogged_writes() {
            let call = self.run.call(late.index);
            if !call.peer.as_ref().is_some_and(|peer| roles.contains(&*peer.role)) {
                continue;
            }
            let next = self.period_of(late);
            let end_ns = next.end_ns;
            let is_full = bursts.len() >= BURSTS_MAX;
            let is_due = end_ns > deadline_ns && bursts.len() < 2 * BURSTS_MAX;
            let goes_on = |last: &mut Period| {
                !is_due && (is_full || next.start_ns <= last.end_ns + PAUSE_MIN_NS)
            };
            if let Some(last) = bursts.pop_if(goes_on) {
                bursts.push(last.joined(next));
            } else {
                bursts.push(next);
                deadline_ns = u64::MAX;
            }
            if suspects.contains(&late.index) {
                deadline_ns = deadline_ns.min(end_ns + PAUSE_MIN_NS);
            }
        }
        bursts
    }

    fn period_of(&self, write: LateCall) -> Period {
        let start_ns = self.run.call(write.root).at_ns.saturating_sub(LEAD_NS).max(self.resumed_ns);
        let end_ns = match self.run.call(write.index).answered_ns {
            Some(_) => self.settled_ns(write.index),
            // Without an answer, nothing shows when it has taken effect.
            None => self.whole().end_ns,
        };
        Period { writes: vec![write], start_ns, end_ns }
    }
}
