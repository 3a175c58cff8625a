//! The masked items of a run and of its reference, collection by collection.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::entry::{Entry, MASK, are_equal};
use super::gaps;
use super::identity;
use super::items::{self, CollectionKey, Item, Replicas, tables_by_id};
use super::layout::Layout;
use super::movable::rearrange;
use super::noise::Noise;
use super::pairing::Pairing;
use super::quotes::Quotes;
use super::times;
use super::usual::Usual;
use crate::history::History;
use crate::rows::table::{Table, TableId};
use crate::snapshot::CollectionKind;
use crate::state::{CollectionId, FieldDifference, Omission, Source, State};
use crate::text::Words;

/// One collection in both runs.
pub(crate) struct Compared {
    pub(crate) key: CollectionKey,
    pub(crate) own: Vec<Entry>,
    pub(crate) usual: Vec<Entry>,
    /// What the fault-free runs have in it.
    pub(crate) learned: Arc<Usual>,
}

impl Compared {
    pub(crate) fn pairing(&self) -> Pairing<'_> {
        Pairing::of(&self.own, &self.usual)
    }

    fn differs(&self) -> bool {
        !are_equal(&self.own, &self.usual)
    }

    /// Where the number of items varies, keeps only the steady ones that both runs have. An order that no fault-free run
    /// shows may lack the others.
    pub(crate) fn retain_shared_names(&mut self) {
        let Some(steady) = &self.learned.steady else { return };
        let [own, usual] = [&self.own, &self.usual].map(|entries| -> BTreeSet<_> {
            let entries = entries.iter().filter(|entry| steady.has(&entry.item));
            entries.map(|entry| steady.name_of(&entry.item)).collect()
        });
        let shared = &own & &usual;
        for entries in [&mut self.own, &mut self.usual] {
            entries.retain(|entry| shared.contains(&steady.name_of(&entry.item)));
        }
    }

    /// The fields whose values differ, whichever items have them. `key` gives what counts of a field's masked value.
    pub(crate) fn differing_fields(
        &self,
        key: impl for<'a> Fn(&str, &'a str) -> Option<&'a str>,
    ) -> Vec<FieldDifference> {
        let mut fields = BTreeMap::<&String, [Vec<_>; 2]>::new();
        for (side, entries) in [&self.own, &self.usual].into_iter().enumerate() {
            for (path, cells) in entries.iter().flat_map(|entry| &entry.fields) {
                let keyed =
                    cells.iter().filter_map(|cell| Some((key(path, &cell.masked)?, &*cell.read)));
                fields.entry(path).or_default()[side].extend(keyed);
            }
        }
        fields.into_iter().filter_map(|(path, sides)| FieldDifference::of(path, &sides)).collect()
    }

    fn differing_values(&self) -> Vec<FieldDifference> {
        self.differing_fields(|_, masked| Some(masked))
    }

    /// Compares only the number of a field's values.
    fn mask_values(&mut self, field: &str) {
        let entries = self.own.iter_mut().chain(&mut self.usual);
        for cell in entries.filter_map(|entry| entry.fields.get_mut(field)).flatten() {
            if !cell.read.is_empty() {
                cell.masked = MASK.into();
            }
        }
    }
}

/// A run beside one reference.
pub(crate) struct Diff<'a> {
    runs: [&'a History; 2],
    layout: &'a Layout,
    tables: Option<[BTreeMap<TableId, Replicas<'a>>; 2]>,
    noise: Noise,
}

impl<'a> Diff<'a> {
    pub(crate) fn new(
        run: &'a History,
        reference: &'a History,
        layout: &'a Layout,
        quotes: Quotes,
    ) -> Self {
        let mut noise = Noise::of([run, reference], quotes);
        if quotes == Quotes::Labelled {
            noise.codes = Arc::clone(&layout.codes);
        }
        let tables = tables_by_id(run).zip(tables_by_id(reference)).map(<[_; 2]>::from);
        if let Some([own, usual]) = &tables {
            for (id, own) in own {
                let Some(usual) = usual.get(id) else { continue };
                let may_grow = !layout.is_fixed(id) || layout.of_table(id).steady.is_some();
                for column in own[0].1.columns.iter().filter(|column| column.is_serial) {
                    let serial = [own, usual].map(|replicas| numbers(replicas, &column.name));
                    noise.add_serial(&own[0].1.name, serial, may_grow);
                }
            }
        }
        Self { runs: [run, reference], layout, tables, noise }
    }

    fn compare(&self, key: CollectionKey, sides: [&[Arc<Item>]; 2]) -> Compared {
        let learned = self.layout.of(&key);
        let [mut own, mut usual] = sides.map(|items| {
            let mut entries = learned.mask_all(items, &self.noise);
            entries.retain(|entry| {
                learned.is_steady(&entry.item) || !learned.unusual_words(entry).is_empty()
            });
            entries
        });
        times::show_moved(&mut own, &mut usual, self.noise.days);
        rearrange(&own, &mut usual, &learned.movable, &self.noise);
        let mut compared = Compared { key, own, usual, learned };
        if self.noise.quotes == Quotes::Labelled && compared.learned.has_fixed_keys {
            let keys = self.pinned_keys(&compared);
            for entry in compared.own.iter_mut().chain(&mut compared.usual) {
                entry.is_pinned = keys.contains(&entry.item.key);
            }
        }
        compared
    }

    /// The keys whose items differ, and that [mean the same](identity) in both runs.
    fn pinned_keys(&self, Compared { key, own, usual, .. }: &Compared) -> Words {
        let moved = &self.noise.moved;
        match key {
            CollectionKey::Table(id) => {
                let mut keys = identity::differing_keys(own, usual);
                for (replicas, run) in self.replicas(id).into_iter().zip(self.runs) {
                    for (_, table) in replicas {
                        identity::retain_prepared(&mut keys, table, run);
                    }
                }
                keys
            }
            CollectionKey::Records(id) if id.source != Source::Read => {
                identity::chosen_keys(own, usual, |key| id.local(key), self.runs, moved)
            }
            CollectionKey::StandIn(all) if all.kind == CollectionKind::Objects => {
                identity::chosen_keys(own, usual, |path| path, self.runs, moved)
            }
            // The key of an effect is only its number, and each read is a collection.
            CollectionKey::Records(_) | CollectionKey::StandIn(_) => Words::new(),
        }
    }

    /// Whether a field has only the ids that have moved, after a gap in some table.
    pub(crate) fn has_moved_ids(&self, field: &FieldDifference) -> bool {
        self.noise.has_shifted_rows() && self.noise.moved.explain(None, field)
    }

    /// The replicas of a table in each run.
    pub(crate) fn replicas(&self, id: &TableId) -> [&[(usize, &'a Table)]; 2] {
        let sides = self.tables.as_ref().map(<[_; 2]>::each_ref);
        sides
            .map_or([&[], &[]], |sides| sides.map(|all| all.get(id).map_or(&[][..], Vec::as_slice)))
    }

    /// The wanted tables that differ, among those that were read. `None` unless the rows of both runs were.
    pub(crate) fn tables(&self, is_wanted: impl Fn(&TableId) -> bool) -> Option<Vec<Compared>> {
        let tables = self.tables.as_ref()?;
        let mut ids: BTreeSet<_> = tables.iter().flat_map(BTreeMap::keys).collect();
        ids.retain(|id| {
            is_wanted(id) && self.replicas(id).into_iter().flatten().all(|(_, one)| one.is_read())
        });
        // Most of a large database is the same to the byte.
        let has_changed = |id: &TableId| {
            let [own, usual] =
                self.replicas(id).map(|all| all.iter().map(|(_, table)| &table.rows));
            !own.eq(usual)
        };
        let changed: BTreeSet<_> = ids.iter().copied().filter(|id| has_changed(id)).collect();
        let mut all: BTreeMap<_, _> = changed.iter().map(|id| (*id, self.table(id))).collect();
        let mut differing: BTreeSet<_> =
            all.iter().filter(|(_, table)| table.differs()).map(|(id, _)| *id).collect();
        for link in &self.layout.links {
            let ends = [&link.child, &link.parent];
            // A row is named by its values, so a difference in those would be reported twice.
            if ends.iter().any(|id| !ids.contains(id) || differing.contains(id))
                || !ends.iter().any(|id| changed.contains(id))
                || !tables.iter().all(|side| link.is_read(side))
            {
                continue;
            }
            for id in ends {
                all.entry(id).or_insert_with(|| self.table(id));
            }
            let [child, parent] = ends.map(|id| &all[id]);
            let [own, usual] = [(&child.own, &parent.own), (&child.usual, &parent.usual)]
                .map(|rows| link.rows((rows.0, &child.learned), (rows.1, &parent.learned)));
            if !are_equal(&own, &usual) {
                let (key, learned) = (child.key.clone(), Arc::clone(&child.learned));
                all.insert(&link.child, Compared { key, own, usual, learned });
                differing.insert(&link.child);
            }
        }
        all.retain(|id, _| differing.contains(id));
        Some(all.into_values().collect())
    }

    fn table(&self, id: &TableId) -> Compared {
        let replicas = self.replicas(id);
        let [own, usual] = [0, 1].map(|side| items::of_table(replicas[side], self.runs[side]));
        let mut table = self.compare(CollectionKey::Table(id.clone()), [&own, &usual]);
        if !self.noise.moved.is_empty() {
            for field in table.differing_values() {
                if gaps::quotes_moved_ids(&field.path, &field, self.runs[0], &self.noise) {
                    table.mask_values(&field.path);
                }
            }
        }
        table
    }

    /// The answers, keys and files that both runs show. `states` are their [views](Layout::view).
    ///
    /// Those may show that further ids have moved, so they come before the [stand-ins](Self::stand_ins).
    pub(crate) fn records(&mut self, states: [&State; 2]) -> Vec<Compared> {
        let sides = states.map(items::of_records);
        let ids: BTreeSet<_> = sides.iter().flat_map(BTreeMap::keys).collect();
        let mut all = Vec::new();
        for id in ids.into_iter().filter(|id| self.shows(states, id)) {
            let items = sides.each_ref().map(|side| side.get(id).map_or(&[][..], Vec::as_slice));
            let records = self.compare(CollectionKey::Records(id.clone()), items);
            let differing = records.differing_values();
            all.push((id, records, differing));
        }
        for (id, records, differing) in &all {
            let names = [&records.own, &records.usual]
                .map(|entries| entries.iter().map(|entry| id.local(&entry.item.key)).collect());
            gaps::add_moved_ids(&mut self.noise, id, names, differing, self.runs[0]);
        }
        all.into_iter()
            .map(|(_, records, differing)| self.without_ids(records, &differing))
            .collect()
    }

    fn without_ids(&self, mut items: Compared, differing: &[FieldDifference]) -> Compared {
        let numeric: Vec<_> =
            items::numeric_fields(items.own.iter().map(|entry| &*entry.item)).cloned().collect();
        let records = match &items.key {
            CollectionKey::Records(id) => Some(id),
            CollectionKey::Table(_) | CollectionKey::StandIn(_) => None,
        };
        for path in gaps::with_ids(records, &numeric, differing, self.runs[0], &self.noise) {
            items.mask_values(path);
        }
        items
    }

    /// Whether a collection can be compared in two states.
    pub(crate) fn shows(&self, states: [&State; 2], id: &CollectionId) -> bool {
        let [own, usual] = states;
        let is_usable = match self.layout.records.get(id) {
            Some(omission) => {
                omission.is_none_or(|one| one == Omission::Varies || one.has_content())
            }
            None => {
                id.apart().is_some_and(Omission::has_content) || self.layout.has_fixed_records(id)
            }
        };
        // After a failover, the former primary lacks the later writes.
        let has_failed_over =
            id.source == Source::Key && own.redis_replicas != usual.redis_replicas;
        is_usable
            && !has_failed_over
            && states.iter().all(|state| state.has_read(id))
            && !own.is_empty_log(id, usual)
            && !usual.is_empty_log(id, own)
    }

    /// The objects and the effects of stand-ins.
    pub(crate) fn stand_ins(&self) -> Vec<Compared> {
        let sides = self.runs.map(items::of_stand_ins);
        let collections: BTreeSet<_> = sides.iter().flat_map(BTreeMap::keys).collect();
        let all = collections.into_iter().map(|one| {
            let items = sides.each_ref().map(|side| side.get(one).map_or(&[][..], Vec::as_slice));
            let compared = self.compare(CollectionKey::StandIn(one.clone()), items);
            let differing = compared.differing_values();
            self.without_ids(compared, &differing)
        });
        all.collect()
    }
}

/// The sorted whole numbers of a column.
fn numbers(replicas: &[(usize, &Table)], column: &str) -> Vec<i64> {
    let values = replicas.iter().flat_map(|(_, table)| table.values_of(column));
    let mut numbers: Vec<_> = values.filter_map(|value| value.parse().ok()).collect();
    numbers.sort_unstable();
    numbers
}
