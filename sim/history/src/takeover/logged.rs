//! What the old attempt has changed in the stores that [report their changes](crate::changes).

use std::sync::Arc;

use super::late::{Evidence, LateCall, LateChange, OldAttempt, OwnChange};
use super::on_disk::Twin;
use crate::changes::{ItemId, StoreChange, Version, version_of_row};
use crate::check::NotJudged;
use crate::history::History;
use crate::rows::{Row, Table};
use crate::snapshot::{Collection, CollectionKind, Item, Snapshot, table_of};
use crate::text::group;

impl OldAttempt<'_> {
    /// One change for each item and each kind of evidence, with only the values that the attempt itself has set, added or removed.
    ///
    /// `before` is the run when the worker resumes, and `snapshot` its state.
    pub(super) fn logged_changes(
        &self,
        before: &History,
        snapshot: &Snapshot,
        twin: Twin<'_>,
    ) -> Result<Vec<LateChange>, NotJudged> {
        let mut own = self.changes_by_calls();
        own.extend(self.changes_on_disks(twin)?);
        own.extend(self.disk_changes.iter().map(|change| OwnChange {
            change: change.clone(),
            call: LateCall { at_destination: None, ..self.calls[0] },
            evidence: Evidence::Exclusive,
            is_during_call: false,
        }));
        let items = group(own.iter().enumerate(), |(place, own)| {
            let StoreChange { store, collection, item, .. } = &own.change;
            // Nothing shows which changes of a table without a key belong together.
            let is_keyless = matches!(item, ItemId::Row(key) if key.is_empty());
            (
                store,
                collection,
                item,
                own.evidence,
                own.is_during_call,
                is_keyless.then_some(*place),
            )
        });
        let changes = items.into_values().filter_map(|versions| {
            self.joined(versions.into_iter().map(|(_, own)| own).collect(), before, snapshot)
        });
        Ok(changes.collect())
    }

    /// Those of one item are in order.
    fn changes_by_calls(&self) -> Vec<OwnChange> {
        let run = self.run.history;
        let at_stand_ins = run.stand_in_changes();
        let rows = run.changes.iter().map(Arc::as_ref);
        let all = rows.chain(self.key_changes.values().flatten()).chain(&at_stand_ins);
        let own = all.filter_map(|change| {
            let call = self.own_call(change.call()?).filter(|call| self.is_logged(call.index))?;
            Some(OwnChange {
                change: change.clone(),
                call,
                evidence: Evidence::Exclusive,
                is_during_call: true,
            })
        });
        own.collect()
    }

    /// `None` if the changes of an item cancel each other.
    fn joined(
        &self,
        mut versions: Vec<&OwnChange>,
        before: &History,
        snapshot: &Snapshot,
    ) -> Option<LateChange> {
        // An expiry would hide what the attempt has written before it.
        if versions.iter().any(|own| !own.change.is_expiry) {
            versions.retain(|own| !own.change.is_expiry);
        }
        let (first, last) = (&versions.first()?.change, versions.last()?);
        let mut old = first.before.clone();
        if let Some(old) = &mut old {
            for (column, values) in stored_row(first, old, before).unwrap_or_default() {
                old.entry(column).or_insert(values);
            }
        }
        let new = versions.iter().fold(old.clone(), |item, own| own.change.applied_to(item));
        let (collection, key, [old, new]) = self.items(first, [old, new], snapshot)?;
        (old != new).then(|| LateChange {
            collection,
            key,
            before: old,
            after: new,
            call: last.call,
            evidence: last.evidence,
            logged: Some(last.change.clone()),
        })
    }

    /// The place of a change's item in a snapshot, and two of its versions in that form. `None` if it is not compared.
    fn items(
        &self,
        change: &StoreChange,
        versions: [Option<Version>; 2],
        snapshot: &Snapshot,
    ) -> Option<(Collection, String, [Option<Item>; 2])> {
        if let Some((collection, key)) = Collection::of_record(change) {
            let items = versions.map(|version| Some(snapshot.item_of_record(&version?)));
            return Some((collection, key, items));
        }
        let table = table_of(change, self.run.history)?;
        let rows = versions.map(|row| Some(snapshot.item_of(table, &in_order(table, &row?))));
        let (key, _) = rows.iter().flatten().next()?;
        let (role, name) = (Arc::clone(&table.role), table.name.clone());
        let collection = Collection { kind: CollectionKind::Table, role, name };
        Some((collection, key.clone(), rows.map(|row| Some(row?.1))))
    }
}

/// The row of a change at the end of an earlier history, if its stream has left out some of the `old` values.
fn stored_row(change: &StoreChange, old: &Version, run: &History) -> Option<Version> {
    let key = change.item.primary_key();
    let table = table_of(change, run)?;
    if key.is_empty() || old.len() >= table.columns.len() {
        return None;
    }
    let has_key = |row: &&Row| {
        let mut fields = table.columns.iter().zip(*row);
        fields.all(|(column, value)| key.get(&column.name).is_none_or(|key| key == value))
    };
    let row = table.rows.iter().find(has_key)?;
    Some(version_of_row(table.columns.iter().map(|column| column.name.clone()).zip(row.clone())))
}

fn in_order(table: &Table, version: &Version) -> Row {
    table.columns.iter().map(|column| version.get(&column.name)?.first().cloned()).collect()
}
