//! The differences between the end of a run and that of a reference, apart from what claims and declared states cover.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::collections::{Collections, IsCompared, Named};
use super::declared::{self, EndedWorks, Writers};
use super::description;
use super::difference::{Change, Difference, Times};
use super::scope::Scope;
use crate::baseline::Baseline;
use crate::diff::entry::Outline;
use crate::diff::pairing::{Pair, Pairing};
use crate::history::History;
use crate::snapshot::{Collection, CollectionKind, outer_field};
use crate::state::Source;
use crate::takeover::{ClaimedCell, Jobs};
use crate::text::surplus;

/// The number of items that have each difference.
type Counts = BTreeMap<Difference, usize>;

/// Repeats a reference without the clients' calls with these indices, if that is possible.
type Experiment<'a> = &'a dyn Fn(&[usize]) -> Option<Arc<History>>;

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
    /// The time of the run.
    at_ns: u64,
    /// See [`Collections::expiring`].
    expiring: BTreeMap<Collection, u64>,
    /// Those with an item that has a declared state. A job may change it in skipped time.
    declared: BTreeSet<Collection>,
    /// The items whose differences such a state may explain, although no owner shows that.
    beside_declared: Counts,
    /// The numbers that are off by an amount which several requests have sent. Only for [`Declared::Differs`].
    off_by_share: BTreeMap<Collection, Vec<Difference>>,
    /// The requests whose work has such a state, if a reference without them lacks just that work.
    ended_requests: Option<Vec<usize>>,
    /// The outlines of the items that only one of the runs has.
    unpaired: BTreeMap<Collection, BTreeSet<Outline>>,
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
        self.after(None, |_| false)
    }

    /// The differences that last, if the same runs have been compared again after the look-ahead.
    ///
    /// The reference has not aged, so only a collection that has differed or had a declared state counts then, and no new kind of item,
    /// unless faults have caused a late write to it. One that has expired or cannot be read by then keeps its earlier differences.
    pub(crate) fn after(
        &self,
        late: Option<&Self>,
        has_late_write: impl Fn(&Collection) -> bool,
    ) -> BTreeSet<Difference> {
        let mut differences = BTreeSet::new();
        let none = Counts::new();
        let mut open: BTreeSet<_> = self.collections.keys().chain(&self.declared).collect();
        let later = late.iter().flat_map(|late| late.collections.keys());
        open.extend(later.filter(|collection| has_late_write(collection)));
        for collection in open {
            let early = self.collections.get(collection).unwrap_or(&none);
            let is_comparable = |late: &&Self| {
                late.scope.covers(collection)
                    && self.expiring.get(collection).is_none_or(|until_ns| late.at_ns < *until_ns)
            };
            let counts = late.filter(is_comparable).map(|late| late.collections.get(collection));
            for (difference, count) in counts.unwrap_or(Some(early)).into_iter().flatten() {
                let is_new = matches!(difference.change, Change::Extra | Change::New);
                let times = match early.get(difference) {
                    None if is_new && !has_late_write(collection) => continue,
                    Some(earlier) if earlier < count && difference.is_addition() => Times::Growing,
                    _ if *count > 1 => Times::Several,
                    _ => Times::Once,
                };
                differences.insert(Difference { times, ..difference.clone() });
            }
        }
        differences
    }
}

/// Compares the runs of one workload.
pub(crate) struct Comparer<'a> {
    baseline: &'a Baseline,
    is_compared: IsCompared<'a>,
    jobs: OnceCell<Option<Jobs<'a>>>,
}

impl<'a> Comparer<'a> {
    pub(crate) fn new(baseline: &'a Baseline, is_compared: IsCompared<'a>) -> Self {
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
                for (difference, count) in counts.iter_mut() {
                    let is_alike = |other: &Difference| {
                        difference.field.is_empty() || other.field == difference.field
                    };
                    if rest.scope.covers(collection) && !lacking().any(is_alike) {
                        *count -= found
                            .beside_declared
                            .get(difference)
                            .map_or(0, |open| *open.min(count));
                    }
                }
                counts.retain(|_, count| *count > 0);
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
        let Collections { mut all, scope, expiring } =
            Collections::of([run, reference], self.baseline, self.is_compared);
        let mut found = Found { scope, at_ns: run.end_ns, expiring, ..Found::default() };
        for Named { collection, items, .. } in &mut all {
            let Some(outlines) = drift.unpaired.get(collection) else { continue };
            for entries in [&mut items.own, &mut items.usual] {
                entries.retain(|entry| !outlines.contains(&entry.outline()));
            }
        }
        let pairings: Vec<_> = all.iter().map(|one| one.items.pairing()).collect();
        let writers = |collection| [run, reference].map(|side| Writers::of(side, collection));
        let mut ended = None;
        for (Named { collection, .. }, pairing) in all.iter().zip(&pairings) {
            let unpaired = pairing.extra.iter().chain(&pairing.missing);
            let outlines = found.unpaired.entry(collection.clone()).or_default();
            outlines.extend(unpaired.map(|entry| entry.outline()));
            if let Declared::Differs { shares } = declared {
                let off = declared::off_by_share(collection, pairing, shares);
                found.off_by_share.entry(collection.clone()).or_default().extend(off);
            } else if pairing.declared().next().is_some() {
                found.declared.insert(collection.clone());
                let ended = ended.get_or_insert_with(|| EndedWorks::new(run, reference));
                let writers = writers(collection);
                for (own, usual) in pairing.declared() {
                    ended.add(&writers, own, usual);
                }
            }
        }
        found.ended_requests = ended.as_ref().and_then(EndedWorks::requests);
        let claims = Claims { comparer: self, runs: [run, reference], cells: OnceCell::new() };
        for (named, pairing) in all.iter().zip(pairings) {
            let collection = &named.collection;
            let ended = ended.as_ref().map(|ended| (ended, writers(collection)));
            let comparison = CollectionComparison { named, claims: &claims, ended };
            let mut differences = comparison.differences(pairing, &mut found.beside_declared);
            for drifting in drift.collections.get(collection).into_iter().flat_map(Counts::keys) {
                if !drifting.field.is_empty() && drifting.change != Change::Extra {
                    differences.retain(|difference| difference.field != drifting.field);
                }
            }
            if named.is_of_queue {
                differences.retain(|difference| difference.change == Change::New);
            }
            count(found.collections.entry(collection.clone()).or_default(), differences);
        }
        for named in all.iter().filter(|named| found.expiring.contains_key(&named.collection)) {
            if let Some(counts) = found.collections.get_mut(&named.collection) {
                join_by_expiry(counts, named);
            }
        }
        found
    }
}

/// Keys with an expiry are compared apart from those without, so one that has lost its expiry seems both new and missing.
fn join_by_expiry(counts: &mut Counts, Named { collection, items, .. }: &Named) {
    let [new, missing] =
        [Change::New, Change::Missing].map(|change| Difference::new(collection, "", change));
    if let ([own, ..], []) = (&items.own[..], &items.usual[..])
        && let Some(&count) = counts.get(&new)
        && counts.get(&missing) == Some(&count)
    {
        counts.retain(|difference, _| ![&new, &missing].contains(&difference));
        let change = if own.item.ttl_ns.is_some() { Change::Set } else { Change::Unset };
        counts.insert(Difference::new(collection, "expiry", change), count);
    }
}

fn count(counts: &mut Counts, differences: impl IntoIterator<Item = Difference>) {
    for difference in differences {
        *counts.entry(difference).or_default() += 1;
    }
}

/// The cells that claims have written last in a run and in its reference. Finding the claims is costly.
struct Claims<'a, 'b> {
    comparer: &'a Comparer<'b>,
    runs: [&'a History; 2],
    cells: OnceCell<[BTreeSet<ClaimedCell>; 2]>,
}

impl Claims<'_, '_> {
    fn have_written(&self, table: &Collection, rows: Pair<'_>, field: &str) -> bool {
        if table.kind != CollectionKind::Table {
            return false;
        }
        let Comparer { baseline, jobs, .. } = self.comparer;
        let cells = self.cells.get_or_init(|| {
            let jobs = jobs.get_or_init(|| baseline.runs.first().map(|run| Jobs::of(run)));
            self.runs.map(|run| jobs.as_ref().map_or_default(|jobs| jobs.claimed_cells(run)))
        });
        cells.iter().zip([rows.own, rows.usual]).all(|(cells, row)| {
            cells.contains(&ClaimedCell {
                store: table.role.clone(),
                table: table.name.clone(),
                key: row.item.key.clone(),
                column: outer_field(field).into(),
            })
        })
    }
}

/// What the differences of one collection depend on.
struct CollectionComparison<'a, 'b> {
    named: &'a Named,
    claims: &'a Claims<'a, 'b>,
    /// With the writers in the run and in its reference. `None` if the run has no declared state.
    ended: Option<(&'a EndedWorks<'a>, [Writers<'a>; 2])>,
}

impl CollectionComparison<'_, '_> {
    /// Also adds those that a declared state may explain to `beside_declared`.
    fn differences(&self, pairing: Pairing<'_>, beside_declared: &mut Counts) -> Vec<Difference> {
        let Pairing { pairs, extra, mut missing } = pairing;
        let Named { collection, items, is_repeatable, .. } = self.named;
        let (usual, learned) = (&items.usual, &*items.learned);
        let mut all = Vec::new();
        for pair in pairs {
            let mut differences = description::of_pair(collection, pair, |field| {
                self.claims.have_written(collection, pair, field)
            });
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
                count(beside_declared, open.cloned());
            }
            all.extend(differences);
        }
        // Which reads are sent depends on the client, and not on the state.
        if collection.kind != CollectionKind::Records(Source::Read) {
            let whole = |change| Difference::new(collection, "", change);
            let usual_fields: BTreeSet<_> = usual.iter().map(|entry| &entry.fields).collect();
            for entry in extra.into_iter().filter(|entry| entry.item.declared_fields().is_empty()) {
                let unusual = description::of_extra(collection, entry, learned);
                if usual_fields.contains(&entry.fields) {
                    all.extend((!is_repeatable).then(|| whole(Change::Duplicate)));
                } else if unusual.is_empty() {
                    all.push(whole(if learned.has_items { Change::Extra } else { Change::New }));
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
                count(beside_declared, missing.iter().map(|_| whole(Change::Missing)));
            }
            all.extend(missing.iter().map(|_| whole(Change::Missing)));
        }
        all
    }
}
