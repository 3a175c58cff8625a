//! The one comparison of a run's end with that of a reference, for every kind of store.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::contents::{Contents, Entries, Entry, Fields, Reading, Scope, collection_of};
use super::declared::{self, EndedWorks, Writers};
use super::description;
use super::difference::{Change, Difference, Times};
use super::pairing::{Pair, Pairing};
use super::precision::Usual;
use crate::baseline::Baseline;
use crate::history::History;
use crate::rows::Table;
use crate::rows::layout::issued_ids;
use crate::rows::mask::{Noise, id_of};
use crate::snapshot::{Collection, CollectionKind, outer_field};
use crate::state::Source;
use crate::takeover::{ClaimedCell, Jobs};
use crate::text::{group, surplus};

/// A run may wait this long for its work, so a key that expires sooner does not outlast it.
const SETTLING_NS: u64 = 300_000_000_000;

/// The number of items that have each difference.
type Counts = BTreeMap<Difference, usize>;

/// Repeats a reference without the clients' calls with these indices, if that is possible.
type Experiment<'a> = &'a dyn Fn(&[usize]) -> Option<Arc<History>>;

type ShiftedIds = BTreeSet<(i64, i64)>;

/// How a comparison treats an item with a declared state.
#[derive(Clone, Copy)]
enum Declared<'a> {
    /// It covers the missing part of its own work.
    Covers,
    /// It differs like any other. Several requests have sent each of the `shares`.
    Differs { shares: &'a [f64] },
}

/// The result of a comparison.
#[derive(Default)]
pub(crate) struct Found {
    /// Only those that differ.
    collections: BTreeMap<Collection, Counts>,
    scope: Scope,
    /// The collections with a key that expires.
    expiring: BTreeSet<Collection>,
    /// Those with an item that has a declared state. A job may change it in skipped time.
    declared: BTreeSet<Collection>,
    /// The differences that such a state may explain, although no owner shows that.
    beside_declared: BTreeSet<Difference>,
    /// The numbers that are off by an amount which several requests have sent. Only for [`Declared::Differs`].
    off_by_share: BTreeMap<Collection, Vec<Difference>>,
    /// The requests whose work has such a state, if a reference without them lacks just that work.
    ended_requests: Option<Vec<usize>>,
    /// The outlines of the items that only one of the runs has.
    unpaired: BTreeMap<Collection, BTreeSet<Fields>>,
}

impl Found {
    pub(crate) fn is_empty(&self) -> bool {
        self.collections.is_empty()
    }

    /// Whether the runs need not be compared again after the look-ahead.
    pub(crate) fn is_final(&self) -> bool {
        self.is_empty() && self.declared.is_empty()
    }

    pub(crate) fn differences(&self) -> BTreeSet<Difference> {
        self.after(None)
    }

    /// The differences that last, if the same runs have been compared again after the look-ahead.
    ///
    /// The reference has not aged, so only a collection that has differed or had a declared state counts then, and no new kind of item. One
    /// that has expired or cannot be read by then keeps its earlier differences.
    pub(crate) fn after(&self, late: Option<&Self>) -> BTreeSet<Difference> {
        let mut differences = BTreeSet::new();
        let none = Counts::new();
        let open: BTreeSet<_> = self.collections.keys().chain(&self.declared).collect();
        for collection in open {
            let early = self.collections.get(collection).unwrap_or(&none);
            let is_comparable =
                |late: &&Self| late.scope.covers(collection) && !self.expiring.contains(collection);
            let counts = late.filter(is_comparable).map(|late| late.collections.get(collection));
            for (difference, count) in counts.unwrap_or(Some(early)).into_iter().flatten() {
                let times = match early.get(difference) {
                    None if matches!(difference.change, Change::Extra | Change::New) => continue,
                    Some(earlier) if earlier < count && difference.is_addition() => Times::Growing,
                    _ if *count > 1 => Times::Several,
                    _ => Times::Once,
                };
                differences.insert(Difference { times, ..difference.clone() });
            }
        }
        differences
    }

    /// Leaves out what may have expired, for a run that was first compared after the look-ahead.
    pub(crate) fn remove_expiring(&mut self) {
        self.collections.retain(|collection, _| !self.expiring.contains(collection));
    }
}

/// Compares the runs of one workload.
pub(crate) struct Comparer<'a> {
    baseline: &'a Baseline,
    /// Whether the user's settings let a collection be compared. A table comes with its path.
    is_compared: &'a dyn Fn(&Collection, &str) -> bool,
    jobs: OnceCell<Option<Jobs<'a>>>,
}

impl<'a> Comparer<'a> {
    pub(crate) fn new(
        baseline: &'a Baseline,
        is_compared: &'a dyn Fn(&Collection, &str) -> bool,
    ) -> Self {
        Self { baseline, is_compared, jobs: OnceCell::new() }
    }

    pub(crate) fn compare(&self, run: &History, reference: &History) -> Found {
        self.compare_beside(run, reference, &Found::default(), &|_| None)
    }

    /// Leaves out the fields and the kinds of item that time alone changes. `drift` compares a long fault-free run with a
    /// short one.
    pub(crate) fn compare_beside(
        &self,
        run: &History,
        reference: &History,
        drift: &Found,
        experiment: Experiment<'_>,
    ) -> Found {
        let mut found = self.compare_items(run, reference, drift, Declared::Covers);
        let shares =
            &found.ended_requests.as_ref().map_or_default(|_| declared::shared_amounts(reference));
        if !(found.beside_declared.is_empty() && shares.is_empty())
            && let Some(without) = found.ended_requests.as_deref().and_then(experiment)
        {
            // The run lacks nothing that it would have without the failed requests.
            let rest = self.compare_items(run, &without, drift, Declared::Differs { shares });
            for (collection, counts) in &mut found.collections {
                let lacking = || {
                    rest.collections
                        .get(collection)
                        .into_iter()
                        .flat_map(Counts::keys)
                        .filter(|one| !one.is_addition())
                };
                counts.retain(|difference, _| {
                    !found.beside_declared.contains(difference)
                        || !rest.scope.covers(collection)
                        || lacking().any(|other| {
                            difference.field.is_empty() || other.field == difference.field
                        })
                });
            }
            // A total that ends as usual still has the failed share, or twice the equal one of another request.
            for (collection, mut kept) in rest.off_by_share {
                let counts = found.collections.entry(collection).or_default();
                kept.retain(|one| counts.keys().all(|other| other.field != one.field));
                counts.extend(kept.into_iter().map(|difference| (difference, 1)));
            }
        }
        found.collections.retain(|_, counts| !counts.is_empty());
        found
    }

    fn compare_items(
        &self,
        run: &History,
        reference: &History,
        drift: &Found,
        declared: Declared<'_>,
    ) -> Found {
        let issued = issued_ids([run, reference]);
        let shifted_ids = shifted_ids(run, reference);
        let has_shifted_ids = !shifted_ids.is_empty();
        let noise = Noise { replicas: &run.replicas, has_shifted_ids, issued: &issued };
        let tables = self.differing_tables(run, reference);
        let is_wanted = |table: &Table| tables.contains(&collection_of(table));
        let reading = Reading { layout: &self.baseline.state, noise, is_wanted: &is_wanted };
        let [own, usual] = [run, reference].map(|history| Contents::of(history, reading));
        let mut found = Found { scope: own.scope.clone(), ..Found::default() };
        found.scope.narrow(&usual.scope);
        let replicas =
            |history: &History| history.state.as_ref().map(|state| state.redis_replicas.clone());
        let has_failed_over = replicas(run) != replicas(reference);
        let claims = Claims { comparer: self, runs: [run, reference], cells: OnceCell::new() };
        let names: BTreeSet<_> = own.collections.keys().chain(usual.collections.keys()).collect();
        let mut compared = Vec::new();
        for collection in names {
            let sides =
                || [&own, &usual].into_iter().filter_map(|all| all.collections.get(collection));
            let expiry_ns = sides().filter_map(|entries| entries.expiry_ns).min();
            if expiry_ns.is_some() {
                found.expiring.insert(collection.clone());
            }
            let is_left_out = match collection.kind {
                CollectionKind::Records(Source::Key) if has_failed_over => true,
                // A run may have had no id for a read.
                CollectionKind::Records(Source::Read) if sides().count() < 2 => true,
                CollectionKind::Table => false,
                _ => !(self.is_compared)(collection, &collection.name),
            };
            if is_left_out || expiry_ns.is_some_and(|ns| ns <= run.end_ns + SETTLING_NS) {
                found.scope.omit(collection.clone());
            }
            if !found.scope.covers(collection) {
                continue;
            }
            let precision = self.baseline.precisions().of(collection);
            let [own, usual] = [&own, &usual].map(|contents| {
                let mut entries = precision.mask_all(contents.entries(collection));
                if let Some(outlines) = drift.unpaired.get(collection) {
                    entries.retain(|entry| !outlines.contains(&entry.outline()));
                }
                entries.retain(|entry| {
                    precision.is_steady(entry)
                        || !description::of_extra(collection, entry, precision).is_empty()
                });
                entries
            });
            compared.push(Masked {
                collection,
                own,
                usual,
                is_repeatable: sides().any(|entries: &Entries| entries.is_repeatable),
                is_of_queue: sides().any(|entries| entries.is_of_queue),
            });
        }
        let pairings: Vec<_> =
            compared.iter().map(|one| Pairing::of(&one.own, &one.usual)).collect();
        let mut ended = None;
        for (Masked { collection, .. }, pairing) in compared.iter().zip(&pairings) {
            let unpaired = pairing.extra.iter().chain(&pairing.missing);
            found
                .unpaired
                .insert((*collection).clone(), unpaired.map(|entry| entry.outline()).collect());
            if let Declared::Differs { shares } = declared {
                let off = declared::off_by_share(collection, pairing, shares);
                found.off_by_share.insert((*collection).clone(), off);
                continue;
            }
            for (own, usual) in pairing.declared() {
                found.declared.insert((*collection).clone());
                ended
                    .get_or_insert_with(|| EndedWorks::new(run, reference))
                    .add(collection, own, usual);
            }
        }
        found.ended_requests = ended.as_ref().and_then(EndedWorks::requests);
        for (items, pairing) in compared.iter().zip(pairings) {
            let collection = items.collection;
            let comparison = CollectionComparison {
                items,
                precision: self.baseline.precisions().of(collection),
                claims: &claims,
                shifted_ids: &shifted_ids,
                ended: ended.as_ref().map(|ended| {
                    (ended, [run, reference].map(|side| Writers::of(side, collection)))
                }),
            };
            let mut counts = comparison.counts(pairing, &mut found.beside_declared);
            for drifting in drift.collections.get(collection).into_iter().flat_map(Counts::keys) {
                if !drifting.field.is_empty() && drifting.change != Change::Extra {
                    counts.retain(|difference, _| difference.field != drifting.field);
                }
            }
            if items.is_of_queue {
                counts.retain(|difference, _| difference.change == Change::New);
            }
            found.collections.insert(collection.clone(), counts);
        }
        found
    }

    /// The compared tables whose rows are not the same to the byte. Most of a large database is.
    fn differing_tables(&self, run: &History, reference: &History) -> BTreeSet<Collection> {
        let [own, usual] = [run, reference].map(|history| {
            let tables = history.tables.iter().flatten().filter(|table| {
                !self.baseline.housekeeping.contains(&id_of(table))
                    && (self.is_compared)(&collection_of(table), &table.path)
            });
            group(tables, |table| collection_of(table))
        });
        let all = own.keys().chain(usual.keys());
        all.filter(|table| own.get(*table) != usual.get(*table)).cloned().collect()
    }
}

/// Pairs the ids of each serial column that has a gap in only one of two runs, by their order. The same row may have the
/// first in the run, and the second in its reference.
fn shifted_ids(run: &History, reference: &History) -> ShiftedIds {
    let usual = group(reference.tables.iter().flatten(), |table| id_of(table));
    let mut pairs = ShiftedIds::new();
    for table in run.tables.iter().flatten() {
        let Some(other) = usual.get(&id_of(table)).map(|replicas| replicas[0]) else { continue };
        if table.rows == other.rows {
            continue;
        }
        for column in table.columns.iter().filter(|column| column.is_serial) {
            let [own, usual] = [table, other].map(|table| -> BTreeSet<i64> {
                table.values_of(&column.name).filter_map(|id| id.parse().ok()).collect()
            });
            if !own.is_subset(&usual) && !usual.is_subset(&own) {
                pairs.extend(own.into_iter().zip(usual));
            }
        }
    }
    pairs
}

/// The cells that claims have written last in a run and in its reference. Finding the claims is costly.
struct Claims<'a, 'b> {
    comparer: &'a Comparer<'b>,
    runs: [&'a History; 2],
    cells: OnceCell<[BTreeSet<ClaimedCell>; 2]>,
}

impl Claims<'_, '_> {
    fn have_written(&self, table: &Collection, rows: [&Entry; 2], field: &str) -> bool {
        let Comparer { baseline, jobs, .. } = self.comparer;
        let cells = self.cells.get_or_init(|| {
            let jobs = jobs.get_or_init(|| baseline.runs.first().map(|run| Jobs::of(run)));
            self.runs.map(|run| jobs.as_ref().map_or_default(|jobs| jobs.claimed_cells(run)))
        });
        cells.iter().zip(rows).all(|(cells, row)| {
            cells.contains(&ClaimedCell {
                store: table.role.clone(),
                table: table.name.clone(),
                key: row.key.clone(),
                column: outer_field(field).into(),
            })
        })
    }
}

/// The masked items of one collection in a run and in its reference.
struct Masked<'a> {
    collection: &'a Collection,
    own: Vec<Entry>,
    usual: Vec<Entry>,
    is_repeatable: bool,
    is_of_queue: bool,
}

/// What the differences of one collection depend on.
struct CollectionComparison<'a, 'b> {
    items: &'a Masked<'a>,
    precision: &'a Usual,
    claims: &'a Claims<'a, 'b>,
    shifted_ids: &'a ShiftedIds,
    /// With the writers in the run and in its reference. `None` if the run has no declared state.
    ended: Option<(&'a EndedWorks<'a>, [Writers<'a>; 2])>,
}

impl CollectionComparison<'_, '_> {
    /// Also adds those that a declared state may explain to `beside_declared`.
    fn counts(&self, pairing: Pairing<'_>, beside_declared: &mut BTreeSet<Difference>) -> Counts {
        let Pairing { pairs, extra, mut missing } = pairing;
        let Masked { collection, usual, is_repeatable, .. } = self.items;
        let precision = self.precision;
        let mut all = Vec::new();
        for pair in pairs {
            let mut differences =
                description::of_pair(collection, pair, |field| self.may_differ(pair, field));
            if let Some((ended, writers)) = &self.ended {
                let is_declared = pair.is_declared();
                let is_damage = |one: &mut Difference| {
                    is_declared && ended.have_damaged(writers, pair, &one.field)
                };
                all.extend(differences.extract_if(.., is_damage));
                differences.retain(|difference| {
                    if is_declared {
                        !ended.cover_field(&writers[1], pair, &difference.field)
                    } else {
                        difference.change != Change::Missing || !ended.own(&writers[1], pair.usual)
                    }
                });
                let open =
                    differences.iter().filter(|one| is_declared || one.change == Change::Missing);
                beside_declared.extend(open.cloned());
            }
            all.extend(differences);
        }
        // Which reads are sent depends on the client, and not on the state.
        if collection.kind != CollectionKind::Records(Source::Read) {
            let whole = |change| Difference::new(collection, "", change);
            let usual_fields: BTreeSet<_> = usual.iter().map(|entry| &entry.fields).collect();
            for entry in extra.into_iter().filter(|entry| entry.declared.is_empty()) {
                let unusual = description::of_extra(collection, entry, precision);
                if usual_fields.contains(&entry.fields) {
                    all.extend((!is_repeatable).then(|| whole(Change::Duplicate)));
                } else if unusual.is_empty() {
                    all.push(whole(if precision.has_items { Change::Extra } else { Change::New }));
                } else {
                    all.extend(unusual);
                }
            }
            if let Some((ended, [_, writers])) = self.ended.as_ref().filter(|_| !missing.is_empty())
            {
                // Masks hide which of several like items is missing, so only their number counts.
                let own = usual
                    .iter()
                    .filter(|entry| ended.own(writers, entry) && !writers.only_update(entry));
                missing = surplus(missing, own.map(|entry| &entry.fields), |entry| &entry.fields);
                beside_declared.extend(missing.first().map(|_| whole(Change::Missing)));
            }
            all.extend(missing.iter().map(|_| whole(Change::Missing)));
        }
        let mut counts = Counts::new();
        for difference in all {
            *counts.entry(difference).or_default() += 1;
        }
        counts
    }

    /// A table names the columns that have ids. Any other store may quote one under any name.
    fn may_differ(&self, pair: Pair<'_>, field: &str) -> bool {
        let collection = self.items.collection;
        if collection.kind == CollectionKind::Table {
            return self.claims.have_written(collection, [pair.own, pair.usual], field);
        }
        let [own, usual] = [pair.own, pair.usual].map(|entry| -> Option<BTreeSet<i64>> {
            entry.values(field).iter().map(|value| value.parse().ok()).collect()
        });
        pair.own.values(field).len() == pair.usual.values(field).len()
            && own.zip(usual).is_some_and(|(own, usual)| {
                own.into_iter().zip(usual).all(|ids| self.shifted_ids.contains(&ids))
            })
    }
}
