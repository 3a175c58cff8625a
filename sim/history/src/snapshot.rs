//! The state of a run at one moment, in one form for every store.
//!
//! A *collection* is a table, or the keys, files, objects or reads whose names differ only in ids. Each of its *items*
//! has fields, and each field any number of values. `NULL` and an empty text are no values.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::changes::{ItemId, StoreChange, Version};
use crate::comparison::mask_times;
use crate::history::History;
use crate::rows::{Column, Row, Table, names_table};
use crate::state::leaves::{add_value, pattern};
use crate::state::{CollectionId, Omission, PRESENCE, Source, State};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum CollectionKind {
    Table,
    Records(Source),
    /// The objects that a stand-in has been told to replace or to delete.
    Objects,
    /// The writes that have added something to a stand-in.
    Effects,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Collection {
    pub kind: CollectionKind,
    /// The role of the host that has it.
    pub role: Arc<str>,
    pub name: String,
}

impl Collection {
    /// The collection and the key of a change's item, unless that is a row.
    pub(crate) fn of_record(change: &StoreChange) -> Option<(Self, String)> {
        let (kind, key) = match &change.item {
            ItemId::Row(_) => return None,
            ItemId::Key { name, .. } => (CollectionKind::Records(Source::Key), name.clone()),
            ItemId::File { path } => (CollectionKind::Records(Source::File), path.clone()),
            ItemId::Object { path } => (CollectionKind::Objects, path.clone()),
            ItemId::Effect { serial } => (CollectionKind::Effects, serial.to_string()),
        };
        let (role, name) = (Arc::clone(&change.store), change.collection.to_string());
        Some((Self { kind, role, name }, key))
    }

    pub(crate) fn of_records(id: &CollectionId) -> Self {
        let kind = CollectionKind::Records(id.source);
        Self { kind, role: Arc::clone(&id.role), name: id.pattern.clone() }
    }

    pub(crate) fn is_table(&self, role: &str, table: &str) -> bool {
        self.kind == CollectionKind::Table
            && *self.role == *role
            && (names_table(&self.name, table) || names_table(table, &self.name))
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Value {
    pub(crate) text: String,
    /// Its text with `*` for each time.
    pub(crate) timeless: String,
}

/// The values of each field. That of [`PRESENCE`] has one.
pub(crate) type Item = BTreeMap<String, Vec<Value>>;

#[derive(Default)]
pub(crate) struct Items {
    pub(crate) all: BTreeMap<String, Item>,
    /// Empty unless it is a table.
    pub(crate) columns: Vec<Column>,
    /// Why other rules leave it out.
    pub(crate) omission: Option<Omission>,
    /// The time that each key with an expiry had left.
    pub(crate) ttls_ns: BTreeMap<Arc<str>, u64>,
}

impl Items {
    pub(crate) fn values<'a>(&'a self, field: &'a str) -> impl Iterator<Item = &'a Value> {
        self.all.values().filter_map(move |item| item.get(field)).flatten()
    }
}

pub(crate) struct Snapshot {
    pub(crate) collections: BTreeMap<Collection, Items>,
    now_s: i64,
}

impl Snapshot {
    /// `now_s` is near the clocks of the run.
    pub(crate) fn of(history: &History, now_s: i64) -> Self {
        let mut snapshot = Self::of_stand_ins(history, now_s);
        for table in history.tables.iter().flatten() {
            snapshot.add_table(table);
        }
        if let Some(state) = &history.state {
            snapshot.add_records(state);
        }
        snapshot
    }

    pub(crate) fn of_stand_ins(history: &History, now_s: i64) -> Self {
        let mut snapshot = Self { collections: BTreeMap::new(), now_s };
        snapshot.add_writes(history);
        snapshot
    }

    pub(crate) fn item(&self, collection: &Collection, key: &str) -> Option<&Item> {
        self.collections.get(collection)?.all.get(key)
    }

    pub(crate) fn ttl_ns(&self, collection: &Collection, key: &str) -> Option<u64> {
        self.collections.get(collection)?.ttls_ns.get(key).copied()
    }

    pub(crate) fn item_count(&self, collection: &Collection) -> usize {
        self.collections.get(collection).map_or(0, |items| items.all.len())
    }

    /// Whether two snapshots have the same items in some collections.
    pub(crate) fn is_like(&self, other: &Self, is_compared: impl Fn(&Collection) -> bool) -> bool {
        let [own, other] = [self, other].map(|snapshot| {
            let compared = snapshot.collections.iter().filter(|(id, _)| is_compared(id));
            compared.map(|(id, items)| (id, &items.all))
        });
        own.eq(other)
    }

    fn value(&self, text: &str) -> Option<Value> {
        let timeless = mask_times(text, self.now_s);
        (!matches!(text, "" | "null")).then(|| Value { text: text.into(), timeless })
    }

    fn new_item(&self) -> Item {
        Item::from([(PRESENCE.into(), Vec::from_iter(self.value("exists")))])
    }

    /// A row with its key.
    pub(crate) fn item_of(&self, table: &Table, row: &Row) -> (String, Item) {
        let mut item = self.new_item();
        for (column, text) in table.columns.iter().zip(row) {
            let Some(text) = text else { continue };
            let mut leaves = Vec::new();
            add_value(&column.name, text.as_bytes(), &mut leaves);
            for leaf in leaves {
                let Some(mut value) = self.value(&leaf.value) else { continue };
                if column.is_time {
                    value.timeless = "*".into();
                }
                item.entry(leaf.path).or_default().push(value);
            }
        }
        (row_key(table, row), item)
    }

    /// A key, a file or an object.
    pub(crate) fn item_of_record(&self, version: &Version) -> Item {
        let mut item = Item::new();
        for (field, texts) in version {
            for value in texts.iter().filter_map(|text| self.value(text)) {
                item.entry(field.clone()).or_default().push(value);
            }
        }
        item
    }

    fn add_table(&mut self, table: &Table) {
        let mut items = Items { columns: table.columns.clone(), ..Items::default() };
        for row in &table.rows {
            let (mut key, item) = self.item_of(table, row);
            // Only a table without a key has equal rows.
            while items.all.contains_key(&key) {
                key.push(' ');
            }
            items.all.insert(key, item);
        }
        let role = Arc::clone(&table.role);
        let collection = Collection { kind: CollectionKind::Table, role, name: table.name.clone() };
        // Replicas may each have a file with this table.
        match self.collections.get_mut(&collection) {
            Some(earlier) => {
                earlier.all.extend(items.all.into_iter().map(|(key, item)| (key + " ", item)));
            }
            None => drop(self.collections.insert(collection, items)),
        }
    }

    /// A queue's own keys count here, and so do those that expire.
    fn add_records(&mut self, state: &State) {
        for (id, records) in &state.collections {
            if !records.omission.is_none_or(Omission::has_content) {
                continue;
            }
            for (field, values) in &records.fields {
                for value in values {
                    let mut collection = Collection::of_records(id);
                    // The state has all keys of a queue under one name.
                    if records.omission == Some(Omission::Queue) {
                        collection.name = pattern(&value.record);
                    }
                    let own = self.value(&value.text);
                    let items = self.collections.entry(collection).or_default();
                    items.omission = items.omission.or(records.omission);
                    if let Some(ttl_ns) = records.ttls_ns.get(&value.record) {
                        items.ttls_ns.insert(Arc::clone(&value.record), *ttl_ns);
                    }
                    let item = items.all.entry(value.record.to_string()).or_default();
                    if let Some(own) = own {
                        item.entry(field.clone()).or_default().push(own);
                    }
                }
            }
        }
    }

    fn add_writes(&mut self, history: &History) {
        for change in history.stand_in_changes() {
            let Some((collection, key)) = Collection::of_record(&change) else { continue };
            let after = change.after.as_ref().map(|version| self.item_of_record(version));
            let items = &mut self.collections.entry(collection).or_default().all;
            match after {
                Some(item) => items.insert(key, item),
                None => items.remove(&key),
            };
        }
    }
}

/// The values of a row's primary key, or else all of its values.
pub(crate) fn row_key(table: &Table, row: &Row) -> String {
    let has_key = table.columns.iter().any(|column| column.is_key);
    let cells = table.columns.iter().zip(row).filter(|(column, _)| column.is_key || !has_key);
    cells.filter_map(|(_, text)| text.as_deref()).collect::<Vec<_>>().join(", ")
}

/// That of the row which a change has written. Empty if its table has no primary key.
pub(crate) fn changed_row_key(table: &Table, change: &StoreChange) -> String {
    let key = table.columns.iter().filter_map(|column| change.item.primary_key().get(&column.name));
    key.flatten().map(String::as_str).collect::<Vec<_>>().join(", ")
}

pub(crate) fn table_of<'a>(change: &StoreChange, run: &'a History) -> Option<&'a Table> {
    let mut tables = run.tables.iter().flatten();
    tables.find(|table| table.role == change.store && table.path == *change.collection)
}

/// The column, or the field of a hash, that has a path.
pub(crate) fn outer_field(path: &str) -> &str {
    path.split(['.', '[']).next().unwrap_or(path)
}
