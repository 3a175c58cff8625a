//! The part of a [snapshot](crate::snapshot) that outcomes are about.
//!
//! It lacks what could not be read, logs and temporary files, the reads that change something, and the epochs and versions
//! that a stand-in checks. Its collections have names that are the same in each run and on each machine.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use holdover_wire::field_name::announces_credential;

use crate::comparison::{is_generated, replace_words};
use crate::history::History;
use crate::rows::mask::{MASK, Noise, mask_value};
use crate::rows::{ANY_VALUE, Column, Extent, Table};
use crate::snapshot::{Collection, CollectionKind, Item, Items, Snapshot, outer_field};
use crate::state::layout::{Layout, Precision};
use crate::state::leaves::pattern;
use crate::state::{Omission, PRESENCE, Source, State};

const SECOND_NS: u64 = 1_000_000_000;

/// The sorted values of each field, without times and generated ids.
pub(super) type Fields = BTreeMap<String, Vec<String>>;

/// A row, a key, a file, an answer, an object or an effect.
#[derive(Clone)]
pub(super) struct Entry {
    /// Its key in the snapshot. Another run may give it another.
    pub(super) key: String,
    pub(super) fields: Fields,
    /// The field of each value that the user has declared to record a failure, or to wait for a person.
    pub(super) declared: Vec<String>,
    /// Whether one of its values is the name of a credential, as in a list of settings.
    pub(super) names_credential: bool,
}

#[derive(Default)]
pub(super) struct Entries {
    pub(super) all: Vec<Entry>,
    /// The time of the run at which the first of them expires.
    pub(super) expiry_ns: Option<u64>,
    /// Whether they are a job queue's own keys.
    pub(super) is_of_queue: bool,
    /// Whether they are requests that may be repeated.
    pub(super) is_repeatable: bool,
}

/// What was read of a run, or of both runs of a comparison.
#[derive(Clone, Default)]
pub(super) struct Scope {
    lacks_tables: bool,
    lacks_records: bool,
    unread: BTreeSet<(Source, Arc<str>)>,
    omitted: BTreeSet<Collection>,
}

impl Scope {
    pub(super) fn covers(&self, collection: &Collection) -> bool {
        let is_read = match collection.kind {
            CollectionKind::Table => !self.lacks_tables,
            CollectionKind::Records(source) => {
                !self.lacks_records
                    && !self.unread.contains(&(source, Arc::clone(&collection.role)))
            }
            CollectionKind::Objects | CollectionKind::Effects => true,
        };
        is_read && !self.omitted.contains(collection)
    }

    pub(super) fn narrow(&mut self, other: &Self) {
        self.lacks_tables |= other.lacks_tables;
        self.lacks_records |= other.lacks_records;
        self.unread.extend(other.unread.iter().cloned());
        self.omitted.extend(other.omitted.iter().cloned());
    }

    pub(super) fn omit(&mut self, collection: Collection) {
        self.omitted.insert(collection);
    }
}

pub(super) struct Contents {
    pub(super) collections: BTreeMap<Collection, Entries>,
    pub(super) scope: Scope,
}

/// What the runs of one comparison have in common.
#[derive(Clone, Copy)]
pub(super) struct Reading<'a> {
    pub(super) layout: &'a Layout,
    pub(super) noise: Noise<'a>,
    /// Whether a table needs to be looked at.
    pub(super) is_wanted: &'a dyn Fn(&Table) -> bool,
}

pub(super) fn collection_of(table: &Table) -> Collection {
    let name = replace_words(&table.name, is_generated);
    Collection { kind: CollectionKind::Table, role: Arc::clone(&table.role), name }
}

impl Contents {
    pub(super) fn of(run: &History, reading: Reading<'_>) -> Self {
        let state = reading.layout.view(run);
        let mut scope = Scope {
            lacks_tables: run.tables.is_none(),
            lacks_records: state.is_none(),
            ..Scope::default()
        };
        let mut tables = Vec::new();
        for table in run.tables.iter().flatten() {
            if !matches!(table.extent, Extent::Whole | Extent::Changed) {
                scope.omit(collection_of(table));
            } else if (reading.is_wanted)(table) {
                tables.push(table);
            }
        }
        let now_s = (run.start_unix_ns / SECOND_NS).cast_signed();
        let mut snapshot = Snapshot::of_parts(run, tables, state.as_deref(), now_s);
        if let Some(state) = &state {
            omit_records(state, reading.layout, &mut snapshot, &mut scope);
        }
        let mut collections = BTreeMap::<_, Entries>::new();
        for (collection, items) in &snapshot.collections {
            let own = collections.entry(portable(collection, items.project_depth)).or_default();
            own.is_of_queue |= items.omission == Some(Omission::Queue);
            own.expiry_ns = items.ttls_ns.values().min().map(|ns| run.end_ns.saturating_add(*ns));
            let checked = checked_fields(run, collection);
            for (key, item) in &items.all {
                let mut fields = Fields::new();
                for (path, values) in item.iter().filter(|(path, _)| !checked.contains(path)) {
                    let is_id = is_id(path, &items.columns);
                    let mask = |text: &str| {
                        if text.parse::<i64>().is_ok() && is_id {
                            return MASK.into();
                        }
                        mask_value(text, reading.noise)
                    };
                    let masked = values.iter().map(|value| mask(&value.timeless));
                    fields.entry(field_name(path)).or_default().extend(masked);
                }
                for values in fields.values_mut() {
                    values.sort();
                }
                let mut texts = item.values().flatten().map(|value| &value.text);
                own.all.push(Entry {
                    key: key.clone(),
                    fields,
                    declared: declared_fields(key, item, items),
                    names_credential: texts.any(|text| announces_credential(text)),
                });
            }
        }
        for outside in run.writes.iter().filter(|outside| !outside.counts()) {
            let (role, name) = (Arc::clone(&outside.host), outside.write.operation.clone());
            let route = Collection { kind: CollectionKind::Effects, role, name };
            if outside.write.has_landed()
                && let Some(entries) = collections.get_mut(&route)
            {
                entries.is_repeatable = true;
            }
        }
        Self { collections, scope }
    }

    pub(super) fn entries(&self, collection: &Collection) -> &[Entry] {
        self.collections.get(collection).map_or(&[], |entries| &entries.all)
    }
}

fn omit_records(state: &State, layout: &Layout, snapshot: &mut Snapshot, scope: &mut Scope) {
    scope.unread.clone_from(&state.unread);
    for (id, records) in &state.collections {
        let collection = Collection::of_records(id);
        match records.omission {
            Some(Omission::Queue | Omission::Expires) => {}
            None if layout.compares(id) => {
                let changes = Some(&Precision::Nothing(Omission::ChangedByReads));
                let items = snapshot.collections.get_mut(&collection).into_iter();
                for item in items.flat_map(|items| items.all.values_mut()) {
                    item.retain(|path, _| layout.precision(id, path) != changes);
                }
            }
            _ => scope.omit(portable(&collection, id.project_depth())),
        }
    }
}

/// The name of a collection without the project's directory, and without the generated name of a database.
fn portable(collection: &Collection, project_depth: usize) -> Collection {
    let Collection { kind, name, .. } = collection;
    let name = if *kind == CollectionKind::Table {
        replace_words(name, is_generated)
    } else {
        name.splitn(project_depth + 1, '/').last().unwrap_or(name).into()
    };
    Collection { name, ..collection.clone() }
}

/// The parameters of a stand-in have the indices of their lists, which the leaves of a document lack.
fn field_name(path: &str) -> String {
    let has_index = path.split('.').skip(1).any(|part| part.parse::<usize>().is_ok());
    if has_index { pattern(path) } else { path.into() }
}

/// The epochs and versions that a stand-in checks. They rightly differ after a takeover or a retry.
fn checked_fields<'a>(run: &'a History, collection: &Collection) -> BTreeSet<&'a String> {
    let mut names = BTreeSet::new();
    if matches!(collection.kind, CollectionKind::Objects | CollectionKind::Effects) {
        for outside in run.writes.iter().filter(|outside| outside.host == collection.role) {
            let all = outside.write.parameters.keys();
            names.extend(all.filter(|name| outside.write.preconditions.enforces(name)));
        }
    }
    names
}

/// Whether the numbers of a field name rows. A rollback or another order of the jobs changes those in a correct system too.
fn is_id(path: &str, columns: &[Column]) -> bool {
    if let Some(column) = columns.iter().find(|column| column.name == path) {
        return column.is_serial || column.may_refer();
    }
    let name = path.rsplit('.').next().unwrap_or(path);
    path != PRESENCE && Column { name: name.into(), ..Column::default() }.may_refer()
}

fn declared_fields(key: &str, item: &Item, items: &Items) -> Vec<String> {
    let mut paths = items.declared.get(key).cloned().unwrap_or_default();
    for column in &items.columns {
        let states = || column.failed_values.iter().chain(&column.waiting_values);
        for (path, values) in item.iter().filter(|(path, _)| outer_field(path) == column.name) {
            let declared = values
                .iter()
                .filter(|value| states().any(|state| state == ANY_VALUE || value.text == *state));
            paths.extend(declared.map(|_| path.clone()));
        }
    }
    paths.iter().map(|path| field_name(path)).collect()
}
