//! What a workload's fault-free runs agree on, for each of its collections.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::entry::agree;
use super::items::{self, CollectionKey, Items, numeric_fields, tables_by_id};
use super::links::{self, Link};
use super::noise::{Noise, constant_codes};
use super::precision::Precision;
use super::quotes::Quotes;
use super::usual::{Lesson, Usual};
use crate::history::History;
use crate::rows::table::{Column, Table, TableId};
use crate::state::leaves::SIZE;
use crate::state::names::Names;
use crate::state::{CollectionId, Omission, PRESENCE, State};
use crate::text::Words;

#[derive(Clone, Default)]
pub(crate) struct Layout {
    collections: BTreeMap<CollectionKey, Arc<Usual>>,
    /// The tables whose rows are fixed enough to be direct evidence.
    fixed_tables: BTreeSet<TableId>,
    pub(super) links: Vec<Link>,
    names: Arc<Names>,
    /// See [`constant_codes`].
    pub(super) codes: Arc<Words>,
    /// All answers, keys and files of the runs, each with the reason why it is no direct evidence.
    pub(crate) records: BTreeMap<CollectionId, Option<Omission>>,
}

impl Layout {
    pub(crate) fn learn(runs: &[Arc<History>]) -> Self {
        Self::with_lesson(runs, |layout, lesson| {
            layout.learn_tables(runs, lesson);
            layout.learn_records(runs, lesson);
            layout.learn_stand_ins(runs, lesson);
            layout.codes = constant_codes(runs).into();
        })
    }

    fn with_lesson(runs: &[Arc<History>], learn: impl FnOnce(&mut Self, Lesson<'_>)) -> Self {
        let Some(first) = runs.first() else { return Self::default() };
        let mut layout = Self::default();
        let noise = &Noise::of(runs.iter().map(|run| &**run), Quotes::Possible);
        let lesson = Lesson { noise, sent: &first.sent_words() };
        learn(&mut layout, lesson);
        layout
    }

    fn learn_tables(&mut self, runs: &[Arc<History>], lesson: Lesson<'_>) {
        let read: Vec<_> = runs.iter().filter_map(|run| Some((run, tables_by_id(run)?))).collect();
        let keys = read.first().map_or_default(|(run, _)| run.keys());
        let ids: BTreeSet<_> = read.iter().flat_map(|(_, tables)| tables.keys()).collect();
        let mut fixed = BTreeMap::new();
        for id in ids {
            let tables = || read.iter().filter_map(|(_, tables)| tables.get(id)).flatten();
            let Some((_, model)) = tables().next() else { continue };
            if !tables().all(|(_, table)| table.is_read()) {
                continue;
            }
            let rows = read.iter().map(|(run, tables)| {
                tables.get(id).map_or_default(|replicas| items::of_table(replicas, run))
            });
            let rows: Vec<_> = rows.collect();
            let key = CollectionKey::Table(id.clone());
            let usual =
                Usual::learn(key.clone(), &rows, &ids_of_table(model, &rows, &keys), lesson);
            // One run does not show what varies.
            let is_fixed = read.len() > 1
                && read.iter().all(|(_, tables)| tables.contains_key(id))
                && tables().all(|(_, table)| table.extent == model.extent)
                && usual.steady.as_ref().is_none_or(|steady| steady.is_of_requests);
            if is_fixed {
                self.fixed_tables.insert(id.clone());
            }
            if is_fixed && usual.steady.is_none() {
                fixed.insert(id, (*model, rows));
            }
            self.collections.insert(key, Arc::new(usual));
        }
        let tables: Vec<_> = fixed.iter().map(|(id, (table, _))| (*id, *table)).collect();
        let mut links = links::candidates(&tables);
        links.retain(|link| {
            let [child, parent] = [&link.child, &link.parent].map(|id| self.of_table(id));
            let runs = fixed[&link.child].1.iter().zip(&fixed[&link.parent].1).map(|rows| {
                let children = child.mask_all(rows.0, lesson.noise);
                link.rows((&children, &child), (&parent.mask_all(rows.1, lesson.noise), &parent))
            });
            read.iter().all(|(_, tables)| link.is_read(tables)) && agree(&Vec::from_iter(runs))
        });
        self.links = links;
    }

    fn learn_records(&mut self, runs: &[Arc<History>], lesson: Lesson<'_>) {
        let states: Vec<_> = runs.iter().filter_map(|run| run.state.as_ref()).collect();
        let names = Arc::new(Names::learn(&states));
        let repeated = states.first().and_then(|state| Some(names.apply(state.repeated.as_ref()?)));
        let second = repeated.as_deref().map_or_default(items::of_records);
        let states: Vec<_> = states.into_iter().map(|state| names.apply(state)).collect();
        for (id, collection) in states.iter().flat_map(|state| &state.collections) {
            let omission = self.records.entry(id.clone()).or_default();
            *omission = omission.or(collection.omission);
        }
        for (id, runs) in by_collection(states.iter().map(|state| items::of_records(state))) {
            let key = CollectionKey::Records(id.clone());
            let mut usual = Usual::learn(key.clone(), &runs, &BTreeSet::new(), lesson);
            if repeated.as_ref().is_some_and(|state| !state.omits(&id)) {
                let second = second.get(&id).cloned().unwrap_or_default();
                usual.omit_changes(&[runs[0].clone(), second], lesson.noise);
            }
            if let Some(omission @ None) = self.records.get_mut(&id) {
                *omission = varying_records(&usual);
            }
            self.collections.insert(key, Arc::new(usual));
        }
        self.names = names;
    }

    fn learn_stand_ins(&mut self, runs: &[Arc<History>], lesson: Lesson<'_>) {
        for (collection, runs) in by_collection(runs.iter().map(|run| items::of_stand_ins(run))) {
            let key = CollectionKey::StandIn(collection);
            let usual = Usual::learn(key.clone(), &runs, &BTreeSet::new(), lesson);
            self.collections.insert(key, Arc::new(usual));
        }
    }

    /// Leaves out what varies among the tables of further runs, which have other rows than those that it was learned from.
    pub(crate) fn narrow(&mut self, runs: &[Arc<History>]) {
        let learned = Self::with_lesson(runs, |layout, lesson| layout.learn_tables(runs, lesson));
        self.links.retain(|link| learned.links.contains(link));
        self.retain_fixed_tables(|id| {
            learned.is_fixed(id) && learned.of_table(id).steady.is_none()
        });
        for (key, other) in &learned.collections {
            if let Some(usual) = self.collections.get_mut(key) {
                Arc::make_mut(usual).narrow(other);
            }
        }
    }

    pub(crate) fn retain_fixed_tables(&mut self, is_kept: impl FnMut(&TableId) -> bool) {
        self.fixed_tables.retain(is_kept);
    }

    /// The layout of one table, which also compares the values of a column that varies.
    pub(crate) fn with_values_of(&self, table: &TableId, column: &str) -> Self {
        let mut exact = self.clone();
        exact.retain_fixed_tables(|other| other == table);
        if let Some(usual) = exact.collections.get_mut(&CollectionKey::Table(table.clone())) {
            Arc::make_mut(usual).set_precision(column, Precision::Values);
        }
        exact
    }

    pub(super) fn of(&self, key: &CollectionKey) -> Arc<Usual> {
        let known = self.collections.get(key).cloned();
        known.unwrap_or_else(|| Arc::new(Usual::unknown(key.clone())))
    }

    pub(crate) fn of_table(&self, table: &TableId) -> Arc<Usual> {
        self.of(&CollectionKey::Table(table.clone()))
    }

    pub(crate) fn of_records(&self, id: &CollectionId) -> Option<&Usual> {
        self.collections.get(&CollectionKey::Records(id.clone())).map(Arc::as_ref)
    }

    pub(crate) fn is_fixed(&self, table: &TableId) -> bool {
        self.fixed_tables.contains(table)
    }

    pub(crate) fn fixed_tables(&self) -> impl Iterator<Item = &TableId> {
        self.fixed_tables.iter()
    }

    /// The state of a run, in the collections and fields that this layout has. `None` if it was not read.
    pub(crate) fn view<'a>(&self, run: &'a History) -> Option<Cow<'a, State>> {
        Some(self.names.apply(run.state.as_ref()?))
    }

    pub(crate) fn is_writing_read(&self, label: &str) -> bool {
        let mut alike = self.records.iter().filter(|(id, _)| id.pattern == label).peekable();
        // One of many polls may have met the write of its job.
        alike.peek().is_some() && alike.all(|(_, one)| *one == Some(Omission::ChangesState))
    }

    /// Whether a collection may be direct evidence. One that these runs lack is not if its host has others with random names.
    pub(crate) fn has_fixed_records(&self, id: &CollectionId) -> bool {
        let Some(omission) = self.records.get(id) else {
            return !self.records.iter().any(|(other, omission)| {
                (other.source, &other.role) == (id.source, &id.role)
                    && *omission == Some(Omission::Varies)
            });
        };
        omission.is_none()
    }

    /// `None` if these runs do not end with the field.
    pub(crate) fn precision(&self, id: &CollectionId, path: &str) -> Option<&Precision> {
        self.of_records(id)?.precision(path)
    }
}

/// The items of each run, for each collection that any run has.
fn by_collection<K: Ord + Clone>(
    runs: impl Iterator<Item = BTreeMap<K, Items>>,
) -> BTreeMap<K, Vec<Items>> {
    let mut runs: Vec<_> = runs.collect();
    let keys: BTreeSet<_> = runs.iter().flat_map(BTreeMap::keys).cloned().collect();
    let all = keys.into_iter().map(|key| {
        let items = runs.iter_mut().map(|run| run.remove(&key).unwrap_or_default()).collect();
        (key, items)
    });
    all.collect()
}

/// The reason why the runs do not agree on which records there are.
fn varying_records(usual: &Usual) -> Option<Omission> {
    if usual.steady.is_some() {
        return Some(Omission::Varies);
    }
    [PRESENCE, SIZE].into_iter().find_map(|path| match usual.precision(path)? {
        Precision::Values => None,
        Precision::Nothing(omission) => Some(*omission),
        _ => Some(Omission::Varies),
    })
}

fn is_named_like_id(path: &str) -> bool {
    let name = path.rsplit('.').next().unwrap_or(path);
    Column { name: name.into(), ..Column::default() }.may_refer()
}

/// The fields whose numbers name rows. If only its name says so, one of them must be among the `keys` of the first run.
fn ids_of_table(table: &Table, runs: &[Items], keys: &BTreeSet<&str>) -> BTreeSet<String> {
    let numeric: BTreeSet<_> = numeric_fields(runs.iter().flatten().map(Arc::as_ref)).collect();
    let values = |field| runs[0].iter().flat_map(move |item| item.values_of(field));
    let named = numeric.iter().copied().filter(|field| {
        is_named_like_id(field) && values(field).any(|id| keys.contains(id.text.as_str()))
    });
    let declared = table.columns.iter().filter(|column| {
        column.is_serial
            || column.parent.is_some() && numeric.contains(&column.name)
            || column.may_refer()
                && runs.iter().flatten().all(|row| row.values_of(&column.name).is_empty())
    });
    named.chain(declared.map(|column| &column.name)).cloned().collect()
}
