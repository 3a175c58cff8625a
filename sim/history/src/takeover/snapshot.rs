//! The state of a run at one moment, in one form for every store.
//!
//! A *collection* is a table, or the keys, files, objects or reads whose names differ only in ids. Each of its *items*
//! has fields, and each field any number of values. `NULL` and an empty text are no values.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_standin::{Change, Fate};

use crate::comparison::mask_times;
use crate::history::History;
use crate::rows::{Column, Row, Table};
use crate::state::leaves::{add_value, pattern};
use crate::state::{Leaf, Omission, PRESENCE, Source};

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

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Value {
    pub(super) text: String,
    /// Its text with `*` for each time.
    pub(super) timeless: String,
}

/// The values of each field. That of [`PRESENCE`] has one.
pub(super) type Item = BTreeMap<String, Vec<Value>>;

#[derive(Default)]
pub(super) struct Items {
    pub(super) all: BTreeMap<String, Item>,
    /// Empty unless it is a table.
    pub(super) columns: Vec<Column>,
    /// Why other rules leave it out.
    pub(super) omission: Option<Omission>,
    /// The time that each key with an expiry had left.
    pub(super) ttls_ns: BTreeMap<Arc<str>, u64>,
}

impl Items {
    pub(super) fn values<'a>(&'a self, field: &'a str) -> impl Iterator<Item = &'a Value> {
        self.all.values().filter_map(move |item| item.get(field)).flatten()
    }
}

pub(super) struct Snapshot {
    pub(super) collections: BTreeMap<Collection, Items>,
    now_s: i64,
}

impl Snapshot {
    /// `now_s` is near the clocks of the run.
    pub(super) fn of(history: &History, now_s: i64) -> Self {
        let mut snapshot = Self { collections: BTreeMap::new(), now_s };
        for table in history.tables.iter().flatten() {
            snapshot.add_table(table);
        }
        snapshot.add_records(history);
        snapshot.add_writes(history);
        snapshot
    }

    pub(super) fn item(&self, collection: &Collection, key: &str) -> Option<&Item> {
        self.collections.get(collection)?.all.get(key)
    }

    pub(super) fn ttl_ns(&self, collection: &Collection, key: &str) -> Option<u64> {
        self.collections.get(collection)?.ttls_ns.get(key).copied()
    }

    pub(super) fn item_count(&self, collection: &Collection) -> usize {
        self.collections.get(collection).map_or(0, |items| items.all.len())
    }

    /// Whether two snapshots have the same items in some collections.
    pub(super) fn is_like(&self, other: &Self, is_compared: impl Fn(&Collection) -> bool) -> bool {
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
    pub(super) fn item_of(&self, table: &Table, row: &Row) -> (String, Item) {
        let has_key = table.columns.iter().any(|column| column.is_key);
        let mut item = self.new_item();
        let mut key = Vec::new();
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
            if column.is_key || !has_key {
                key.push(text.as_str());
            }
        }
        (key.join(", "), item)
    }

    /// A key with these values.
    pub(super) fn item_of_key(&self, leaves: &[Leaf]) -> Item {
        let mut item = Item::new();
        for leaf in leaves {
            if let Some(value) = self.value(&leaf.value) {
                item.entry(leaf.path.clone()).or_default().push(value);
            }
        }
        for values in item.values_mut() {
            values.sort_by(|one, other| one.text.cmp(&other.text));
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
    fn add_records(&mut self, history: &History) {
        for (id, records) in history.state.iter().flat_map(|state| &state.collections) {
            if !matches!(records.omission, None | Some(Omission::Queue | Omission::Expires)) {
                continue;
            }
            for (field, values) in &records.fields {
                for value in values {
                    let is_key = id.source == Source::Key;
                    let collection = Collection {
                        kind: CollectionKind::Records(id.source),
                        role: Arc::clone(&id.role),
                        name: if is_key { pattern(&value.record) } else { id.pattern.clone() },
                    };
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
        for outside in history.writes.iter().filter(|one| one.write.fate == Fate::Landed) {
            let write = &outside.write;
            let mut fields = self.new_item();
            for (name, text) in &write.parameters {
                fields.insert(name.clone(), Vec::from_iter(self.value(text)));
            }
            let (kind, name, key) = match &write.object {
                Some(path) if write.change != Change::Adds => {
                    (CollectionKind::Objects, pattern(path), path.clone())
                }
                _ => (CollectionKind::Effects, write.operation.clone(), write.serial.to_string()),
            };
            let collection = Collection { kind, role: Arc::clone(&outside.host), name };
            let items = &mut self.collections.entry(collection).or_default().all;
            match (kind, write.change) {
                (CollectionKind::Objects, Change::Deletes) => drop(items.remove(&key)),
                (CollectionKind::Objects, Change::Merges) => {
                    items.entry(key).or_default().extend(fields);
                }
                _ => drop(items.insert(key, fields)),
            }
        }
    }
}

/// The column, or the field of a hash, that has a path.
pub(super) fn outer_field(path: &str) -> &str {
    path.split(['.', '[']).next().unwrap_or(path)
}
