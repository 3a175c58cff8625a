//! The experiment that shows who has changed an item with several possible writers.
//!
//! A *burst* is a period in which the old attempt writes without a pause. Further runs end just before and after each
//! one. They are repetitions of the same run, so an item that is the same in both was not changed by that burst.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::late::{Evidence, LateChange, OldAttempt, Period};
use super::snapshot::CollectionKind;
use crate::history::History;

/// Each burst costs up to two runs.
const BURSTS_MAX: usize = 8;
const PAUSE_MIN_NS: u64 = 50_000_000;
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
            let alike = narrow
                .iter()
                .filter(|one| one.collection == change.collection && one.key == change.key);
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
        let mut changes = Vec::new();
        for burst in self.bursts(roles) {
            let started = until(burst.start_ns)?;
            let ended = until(burst.end_ns)?;
            changes.extend(self.changes(&burst, [&started, &ended], now_s));
        }
        changes.retain(|change| change.evidence != Evidence::Outweighed);
        Some(changes)
    }

    /// The bursts of its writes to some roles.
    fn bursts(&self, roles: &BTreeSet<&str>) -> Vec<Period> {
        let whole = self.whole();
        let mut bursts = Vec::<Period>::new();
        for late in &whole.writes {
            let call = self.run.call(late.index);
            if !call.peer.as_ref().is_some_and(|peer| roles.contains(&*peer.role)) {
                continue;
            }
            let start_ns =
                self.run.call(late.root).at_ns.saturating_sub(LEAD_NS).max(whole.start_ns);
            // Without an answer, nothing shows when it has taken effect.
            let end_ns = call.answered_ns.map_or(whole.end_ns, |_| self.settled_ns(late.index));
            let is_full = bursts.len() == BURSTS_MAX;
            match bursts.last_mut() {
                Some(last) if is_full || start_ns <= last.end_ns + PAUSE_MIN_NS => {
                    last.writes.push(*late);
                    last.start_ns = last.start_ns.min(start_ns);
                    last.end_ns = last.end_ns.max(end_ns);
                }
                _ => bursts.push(Period { writes: vec![*late], start_ns, end_ns }),
            }
        }
        bursts
    }
}
