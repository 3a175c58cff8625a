//! The rows, keys, files, answers, objects and effects of a run, in one form.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::field_name::announces_credential;

use crate::history::History;
use crate::rows::table::{ANY_VALUE, Column, Row, Table, TableId, id_of};
use crate::snapshot::{Collection, Snapshot, row_key};
use crate::state::leaves::{add_value, pattern};
use crate::state::{CollectionId, Omission, State, Value};
use crate::text::group;

/// The name of a collection in any run of a workload.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum CollectionKey {
    Table(TableId),
    Records(CollectionId),
    StandIn(Collection),
}

#[derive(Default)]
pub(crate) struct Item {
    /// A row's primary key, or the name of anything else. Another run may give it another.
    pub(crate) key: String,
    /// For a row, the index of its table in the run, and its own in that table.
    pub(crate) row: Option<[usize; 2]>,
    /// For a key, the time until it expires.
    pub(crate) ttl_ns: Option<u64>,
    /// The values of each column or path. `NULL` is no value.
    pub(super) values: BTreeMap<String, Vec<Arc<Value>>>,
}

pub(crate) type Items = Vec<Arc<Item>>;

impl Item {
    fn add(&mut self, field: &str, value: Value) {
        self.values.entry(field.into()).or_default().push(Arc::new(value));
    }

    pub(super) fn values_of(&self, field: &str) -> &[Arc<Value>] {
        self.values.get(field).map_or(&[], Vec::as_slice)
    }

    /// The field of each value that the user has declared to record a failure, or to wait for a person.
    pub(crate) fn declared_fields(&self) -> Vec<&str> {
        let mut fields = Vec::new();
        for (field, values) in &self.values {
            fields.extend(values.iter().filter(|value| value.is_declared).map(|_| field.as_str()));
        }
        fields
    }

    /// Whether one of its values is the name of a credential, as in a list of settings.
    pub(crate) fn names_credential(&self) -> bool {
        self.values.values().flatten().any(|value| announces_credential(&value.text))
    }
}

/// The fields that have nothing but whole numbers.
pub(super) fn numeric_fields<'a>(
    items: impl Iterator<Item = &'a Item>,
) -> impl Iterator<Item = &'a String> {
    let mut fields = BTreeMap::new();
    for (field, values) in items.flat_map(|item| &item.values) {
        let mut values = values.iter().filter(|value| !value.is_empty());
        *fields.entry(field).or_insert(true) &=
            values.all(|value| value.text.parse::<i64>().is_ok());
    }
    fields.into_iter().filter(|(_, is_numeric)| *is_numeric).map(|(field, _)| field)
}

/// The replicas of one table, each with its index in the run.
pub(crate) type Replicas<'a> = Vec<(usize, &'a Table)>;

/// `None` unless the run's rows were read.
pub(crate) fn tables_by_id(run: &History) -> Option<BTreeMap<TableId, Replicas<'_>>> {
    Some(group(run.tables.as_ref()?.iter().enumerate(), |(_, table)| id_of(table)))
}

pub(super) fn of_table(replicas: &[(usize, &Table)], run: &History) -> Items {
    let mut items = Items::new();
    for (table_index, table) in replicas {
        for (row_index, row) in table.rows.iter().enumerate() {
            let item = Item { row: Some([*table_index, row_index]), ..of_row(table, row, run) };
            items.push(Arc::new(item));
        }
    }
    items
}

/// A JSON document counts as a whole, and also by its leaves, which have neither their order nor the ids in their names.
fn of_row(table: &Table, row: &Row, run: &History) -> Item {
    let mut item = Item { key: row_key(table, row), ..Item::default() };
    let record = Arc::from(item.key.as_str());
    let value = |column: &Column, text: &str| Value {
        is_declared: is_declared(column, text),
        ..Value::new(&record, text.into(), run.start_unix_s(), &run.replicas)
    };
    for (column, text) in table.columns.iter().zip(row) {
        let Some(text) = text else { continue };
        let whole = value(column, text);
        let is_document = whole.is_document;
        item.add(&column.name, whole);
        if is_document {
            let mut leaves = Vec::new();
            add_value(&column.name, text.as_bytes(), &mut leaves);
            for leaf in leaves.iter().filter(|leaf| leaf.path != column.name) {
                item.add(&leaf.path, value(column, &leaf.value));
            }
        }
    }
    item
}

fn is_declared(column: &Column, text: &str) -> bool {
    let mut states = column.failed_values.iter().chain(&column.waiting_values);
    !matches!(text, "" | "null") && states.any(|state| state == ANY_VALUE || state == text)
}

/// The answers, keys and files whose content was read. That includes a job queue's own keys, and those that expire.
pub(super) fn of_records(state: &State) -> BTreeMap<CollectionId, Items> {
    let mut all = BTreeMap::<_, Items>::new();
    for (id, collection) in &state.collections {
        if !collection.omission.is_none_or(Omission::has_content) {
            continue;
        }
        let mut records = BTreeMap::<&str, Item>::new();
        for (field, values) in &collection.fields {
            for value in values {
                records.entry(&value.record).or_default().add(field, value.clone());
            }
        }
        for (name, item) in records {
            let mut id = id.clone();
            // The state has all keys of a queue under one name.
            if collection.omission == Some(Omission::Queue) {
                id.pattern = pattern(name);
            }
            let ttl_ns = collection.ttls_ns.get(name).copied();
            all.entry(id).or_default().push(Arc::new(Item { key: name.into(), ttl_ns, ..item }));
        }
    }
    all
}

/// The objects and effects of stand-ins, without the epochs and versions that those check. They rightly differ after a
/// takeover or a retry.
pub(super) fn of_stand_ins(run: &History) -> BTreeMap<Collection, Items> {
    let now_s = run.start_unix_s();
    let mut all = BTreeMap::<_, Items>::new();
    for (collection, items) in Snapshot::of_stand_ins(run, now_s).collections {
        let checked = checked_fields(run, &collection.role);
        let own = all.entry(collection).or_default();
        for (key, fields) in items.all {
            let record = Arc::from(key.as_str());
            let mut item = Item { key, ..Item::default() };
            for (path, values) in fields.into_iter().filter(|(path, _)| !checked.contains(path)) {
                for value in values {
                    let value = Value::new(&record, value.text, now_s, &run.replicas);
                    item.add(&without_indices(&path), value);
                }
            }
            own.push(Arc::new(item));
        }
    }
    all
}

/// The parameters of a stand-in have the indices of their lists, which the leaves of a document lack.
fn without_indices(path: &str) -> String {
    let has_index = path.split('.').skip(1).any(|part| part.parse::<usize>().is_ok());
    if has_index { pattern(path) } else { path.into() }
}

fn checked_fields<'a>(run: &'a History, stand_in: &str) -> BTreeSet<&'a String> {
    let mut names = BTreeSet::new();
    for outside in run.writes.iter().filter(|outside| *outside.host == *stand_in) {
        let all = outside.write.parameters.keys();
        names.extend(all.filter(|name| outside.write.preconditions.enforces(name)));
    }
    names
}
