//! What the old attempt has changed on the servers that [report their changes](crate::changes).

use std::sync::Arc;

use super::late::{Evidence, LateChange, OldAttempt};
use super::snapshot::{Collection, CollectionKind, Snapshot};
use crate::changes::{KeyChange, StoreChange, Values};
use crate::history::History;
use crate::rows::{Row, Table};
use crate::state::leaves::pattern;
use crate::state::{Leaf, Source};
use crate::text::group;

impl OldAttempt<'_> {
    /// One change for each row, with only the columns that the attempt itself has set.
    ///
    /// `before` is the run when the worker resumes, and `snapshot` its state.
    pub(super) fn logged_changes(&self, before: &History, snapshot: &Snapshot) -> Vec<LateChange> {
        let run = self.run.history;
        let own = run.changes.iter().enumerate().filter_map(|(place, change)| {
            let late = self.calls.iter().find(|late| Some(late.index) == change.call())?;
            run.logs_every_row_of(late.index).then_some((place, change, *late))
        });
        // Nothing shows which changes of a table without a key belong together.
        let rows = group(own, |(place, change, _)| {
            (
                &change.store,
                &change.collection,
                &change.key,
                change.key.is_empty().then_some(*place),
            )
        });
        let mut changes = Vec::new();
        for versions in rows.into_values() {
            let (_, first, _) = versions[0];
            let (_, last, call) = versions[versions.len() - 1];
            let Some(table) = table_of(first, run) else { continue };
            let mut old = first.before.clone();
            if let Some(old) = old.as_mut().filter(|old| old.len() < table.columns.len()) {
                for (column, value) in stored_row(first, before).unwrap_or_default() {
                    old.entry(column).or_insert(value);
                }
            }
            let new = versions.iter().fold(old.clone(), |row, (_, change, _)| applied(change, row));
            let [old, new] =
                [old, new].map(|row| Some(snapshot.item_of(table, &in_order(table, &row?))));
            let Some((key, _)) = old.clone().or(new.clone()).filter(|_| old != new) else {
                continue;
            };
            let role = Arc::clone(&table.role);
            changes.push(LateChange {
                collection: Collection {
                    kind: CollectionKind::Table,
                    role,
                    name: table.name.clone(),
                },
                key,
                before: old.map(|(_, item)| item),
                after: new.map(|(_, item)| item),
                call,
                evidence: Evidence::Exclusive,
                logged: Some(Arc::clone(last)),
            });
        }
        changes
    }

    /// One change for each key, with only the values that the attempt itself has added or removed.
    pub(super) fn logged_key_changes(&self, snapshot: &Snapshot) -> Vec<LateChange> {
        let mut changes = Vec::new();
        let keys = self
            .key_changes
            .values()
            .flat_map(|own| group(own, |change| (change.database, &change.name)));
        for ((_, name), mut versions) in keys {
            // An expiry would hide what the attempt has written before it.
            if versions.iter().any(|change| !change.is_expiry) {
                versions.retain(|change| !change.is_expiry);
            }
            let author = versions[versions.len() - 1].by.as_ref().and_then(|by| by.call);
            let Some(call) = self.calls.iter().find(|late| Some(late.index) == author) else {
                continue;
            };
            let Some(server) = &self.run.call(call.index).peer else { continue };
            let old = versions[0].before.clone();
            let new = versions.iter().fold(old.clone(), |key, change| applied_to_key(change, key));
            let [before, after] = [old, new].map(|key| Some(snapshot.item_of_key(&key?)));
            if before != after {
                changes.push(LateChange {
                    collection: Collection {
                        kind: CollectionKind::Records(Source::Key),
                        role: Arc::clone(&server.role),
                        name: pattern(name),
                    },
                    key: name.clone(),
                    before,
                    after,
                    call: *call,
                    evidence: Evidence::Exclusive,
                    logged: None,
                });
            }
        }
        changes
    }
}

fn applied_to_key(change: &KeyChange, key: Option<Vec<Leaf>>) -> Option<Vec<Leaf>> {
    let (Some(mut leaves), Some(_), Some(_)) = (key, &change.before, &change.after) else {
        return change.after.clone();
    };
    for (path, [lost, gained]) in change.differences() {
        for value in lost {
            // Another writer may have replaced the value that an earlier change has left.
            let places = || (0..leaves.len()).filter(|place| leaves[*place].path == path);
            let same = places().find(|place| leaves[*place].value == value);
            if let Some(place) = same.or(places().next().filter(|_| !path.contains("[]"))) {
                leaves.swap_remove(place);
            }
        }
        leaves.extend(gained.into_iter().map(|value| Leaf::new(path, value)));
    }
    Some(leaves)
}

fn table_of<'a>(change: &StoreChange, run: &'a History) -> Option<&'a Table> {
    let mut tables = run.tables.iter().flatten();
    tables.find(|table| table.role == change.store && table.path == *change.collection)
}

/// The row of a change at the end of an earlier history. A stream may leave out its old values.
fn stored_row(change: &StoreChange, run: &History) -> Option<Values> {
    let table = table_of(change, run).filter(|_| !change.key.is_empty())?;
    let has_key = |row: &&Row| {
        let mut fields = table.columns.iter().zip(*row);
        fields.all(|(column, value)| change.key.get(&column.name).is_none_or(|key| key == value))
    };
    let row = table.rows.iter().find(has_key)?;
    Some(table.columns.iter().map(|column| column.name.clone()).zip(row.iter().cloned()).collect())
}

fn applied(change: &StoreChange, row: Option<Values>) -> Option<Values> {
    let after = change.after.as_ref()?;
    let Some(mut row) = row.filter(|_| change.before.is_some()) else { return Some(after.clone()) };
    row.extend(change.updated_columns().map(|column| (column.clone(), after[column].clone())));
    Some(row)
}

fn in_order(table: &Table, values: &Values) -> Row {
    table.columns.iter().map(|column| values.get(&column.name).cloned().flatten()).collect()
}
