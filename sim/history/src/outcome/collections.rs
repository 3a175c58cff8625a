//! The collections that outcomes are about.
//!
//! They lack what could not be read, what the user ignores, the tables that servers write for themselves, logs and temporary
//! files, the reads that change something, and the keys that expire before a run has settled.

use std::collections::BTreeMap;

use super::scope::{Scope, collection_of, collection_of_records};
use crate::baseline::Baseline;
use crate::diff::compared::{Compared, Diff};
use crate::diff::items::CollectionKey;
use crate::diff::quotes::Quotes;
use crate::history::History;
use crate::rows::TableId;
use crate::snapshot::{Collection, CollectionKind};
use crate::state::{Omission, State};

/// A run may wait this long for its work, so a key that expires sooner does not outlast it.
const SETTLING_NS: u64 = 300_000_000_000;

/// Whether the user's settings let a collection be compared. A table comes with its path.
pub(super) type IsCompared<'a> = &'a dyn Fn(&Collection, &str) -> bool;

/// One collection in a run and in its reference, under the name that outcomes use.
pub(super) struct Named {
    pub(super) collection: Collection,
    pub(super) items: Compared,
    /// Whether they are requests that may be repeated.
    pub(super) is_repeatable: bool,
    /// Whether they are a job queue's own keys.
    pub(super) is_of_queue: bool,
}

pub(super) struct Collections {
    pub(super) all: Vec<Named>,
    pub(super) scope: Scope,
    /// Those with a key that expires, each with the time until which it can be compared.
    pub(super) expiring: BTreeMap<Collection, u64>,
}

impl Collections {
    pub(super) fn of(
        runs: [&History; 2],
        baseline: &Baseline,
        is_compared: IsCompared<'_>,
    ) -> Self {
        let mut diff = Diff::new(runs[0], runs[1], &baseline.layout, Quotes::Labelled);
        let mut own = Self { all: Vec::new(), scope: Scope::of(runs), expiring: BTreeMap::new() };
        let table = |id: &TableId| diff.replicas(id).into_iter().flatten().next().map(|one| one.1);
        let is_wanted = |id: &TableId| {
            !baseline.housekeeping.contains(id)
                && table(id).is_some_and(|table| is_compared(&collection_of(table), &table.path))
        };
        for items in diff.tables(is_wanted).into_iter().flatten() {
            if let CollectionKey::Table(id) = &items.key
                && let Some(table) = table(id)
            {
                own.all.push(Named::new(collection_of(table), items));
            }
        }
        if let [Some(state), Some(usual)] = &runs.map(|run| baseline.layout.view(run)) {
            own.add_records(&mut diff, runs, [state, usual]);
        }
        for items in diff.stand_ins() {
            let CollectionKey::StandIn(collection) = items.key.clone() else { continue };
            let is_repeatable = runs.iter().any(|run| is_repeatable(&collection, run));
            own.all.push(Named { is_repeatable, ..Named::new(collection, items) });
        }
        own.all.retain(|Named { collection, .. }| {
            collection.kind == CollectionKind::Table || is_compared(collection, &collection.name)
        });
        own
    }

    fn add_records(&mut self, diff: &mut Diff<'_>, runs: [&History; 2], states: [&State; 2]) {
        for id in states.iter().flat_map(|state| state.collections.keys()) {
            if !diff.shows(states, id) {
                self.scope.omit(collection_of_records(id));
            }
        }
        for items in diff.records(states) {
            let CollectionKey::Records(id) = &items.key else { continue };
            let collection = collection_of_records(id);
            let sides = [&items.own, &items.usual].into_iter().zip(runs);
            let expiries = sides.filter_map(|(entries, run)| {
                let ttl_ns = entries.iter().filter_map(|entry| entry.item.ttl_ns).min()?;
                Some(run.end_ns.saturating_add(ttl_ns))
            });
            let is_of_queue = id.apart() == Some(Omission::Queue);
            let until_ns = expiries.min().map(|ns| ns.saturating_sub(SETTLING_NS));
            self.expiring.extend(until_ns.map(|ns| (collection.clone(), ns)));
            if until_ns.is_some_and(|ns| ns <= runs[0].end_ns) {
                self.scope.omit(collection);
            } else {
                self.all.push(Named { is_of_queue, ..Named::new(collection, items) });
            }
        }
    }
}

impl Named {
    fn new(collection: Collection, items: Compared) -> Self {
        Self { collection, items, is_repeatable: false, is_of_queue: false }
    }
}

fn is_repeatable(route: &Collection, run: &History) -> bool {
    route.kind == CollectionKind::Effects
        && run.writes.iter().any(|outside| {
            !outside.counts()
                && outside.write.has_landed()
                && (&outside.host, &outside.write.operation) == (&route.role, &route.name)
        })
}
