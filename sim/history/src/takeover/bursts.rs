//! The experiment that shows who has changed an item with several possible writers.
//!
//! A *burst* is a period in which the old attempt writes without a pause. Further runs end just before and after each
//! one. They are repetitions of the same run, so an item that is the same in both was not changed by that burst.
//! A long burst also contains the calls of other hosts, so it is halved while the change of a key is still open.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::late::{Evidence, LateCall, LateChange, OldAttempt, Period};
use super::snapshot::CollectionKind;
use crate::history::History;

/// Each burst costs up to two runs.
const BURSTS_MAX: usize = 8;
/// Each halving costs about two runs as well.
const HALVINGS_MAX: usize = 8;
/// The worker is stopped this long before it would start a burst.
const LEAD_NS: u64 = 1_000_000;

/// Repeats the run up to a time, and reads its state. `None` if that cannot be read.
type Until<'a> = &'a dyn Fn(u64) -> Option<Arc<History>>;

impl OldAttempt<'_> {
    /// Keeps a change that another call or an expiry may have made only if its item changes during a burst.
    pub(super) fn narrowed(
        &self,
        changes: Vec<LateChange>,
        until: Until<'_>,
        now_s: i64,
    ) -> Vec<LateChange> {
        let is_open = |change: &LateChange| {
            change.is_shared()
                && matches!(
                    change.collection.kind,
                    CollectionKind::Table | CollectionKind::Records(_)
                )
        };
        let open = changes.iter().filter(|change| is_open(change));
        let roles = open.map(|change| &*change.collection.role).collect();
        let Some(narrow) = self.changes_in_bursts(&roles, until, now_s) else {
            // A worker that is stopped within a transaction may hold a lock that keeps the rows from being read.
            let unplaced = changes.into_iter().map(|change| LateChange {
                evidence: change.evidence.max(Evidence::Coincidence),
                ..change
            });
            return unplaced.collect();
        };
        let confirmed = changes.into_iter().filter_map(|change| {
            if !is_open(&change) {
                return Some(change);
            }
            let alike = narrow.iter().filter(|one| one.is_of_same_item(&change));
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

    fn changes_in_bursts(
        &self,
        roles: &BTreeSet<&str>,
        until: Until<'_>,
        now_s: i64,
    ) -> Option<Vec<LateChange>> {
        // A half shares one end with its burst.
        let reads = RefCell::new(BTreeMap::new());
        let until = |at_ns| reads.borrow_mut().entry(at_ns).or_insert_with(|| until(at_ns)).clone();
        let mut halvings_left = HALVINGS_MAX;
        let mut changes = Vec::new();
        for burst in self.bursts(roles) {
            changes.extend(self.changes_in_burst(&burst, &mut halvings_left, &until, now_s)?);
        }
        Some(changes)
    }

    /// A change stays open if the halves cannot be read, or no halving is left.
    fn changes_in_burst(
        &self,
        burst: &Period,
        halvings_left: &mut usize,
        until: Until<'_>,
        now_s: i64,
    ) -> Option<Vec<LateChange>> {
        let started = until(burst.start_ns)?;
        let ended = until(burst.end_ns)?;
        let mut changes = self.changes(burst, [&started, &ended], now_s);
        changes.retain(|change| change.evidence != Evidence::Outweighed);
        // Rows are left out, because a read within a transaction may wait for its locks.
        let is_open = |change: &LateChange| {
            change.is_shared() && matches!(change.collection.kind, CollectionKind::Records(_))
        };
        if *halvings_left == 0 || !burst.is_divisible() || !changes.iter().any(is_open) {
            return Some(changes);
        }
        *halvings_left -= 1;
        let mut in_halves = Vec::new();
        for writes in burst.writes.chunks(burst.writes.len().div_ceil(2)) {
            let half = writes.iter().map(|late| self.period_of(*late)).reduce(Period::joined)?;
            match self.changes_in_burst(&half, halvings_left, until, now_s) {
                Some(found) => in_halves.extend(found),
                None => return Some(changes),
            }
        }
        let (open, mut placed): (Vec<_>, Vec<_>) = changes.into_iter().partition(is_open);
        in_halves.retain(|found| open.iter().any(|change| change.is_of_same_item(found)));
        placed.extend(in_halves);
        Some(placed)
    }

    /// The bursts of its writes to some roles.
    fn bursts(&self, roles: &BTreeSet<&str>) -> Vec<Period> {
        let mut bursts = Vec::<Period>::new();
        for late in self.writes() {
            let call = self.run.call(late.index);
            if !call.peer.as_ref().is_some_and(|peer| roles.contains(&*peer.role)) {
                continue;
            }
            let next = self.period_of(late);
            let is_full = bursts.len() == BURSTS_MAX;
            match bursts
                .pop_if(|last| is_full || next.start_ns <= last.end_ns + Period::PAUSE_MIN_NS)
            {
                Some(last) => bursts.push(last.joined(next)),
                None => bursts.push(next),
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
