//! The changes of one key, for a report.

use std::collections::BTreeMap;

use super::keys::{KeyChange, KeyChanges};
use crate::history::History;
use crate::state::{Difference, Leaf, PRESENCE, Source};

/// Each version has the whole value, so a busy key has none.
const VERSIONS_MAX: usize = 200;

/// The story of a key that ends wrong.
#[derive(Clone, Debug)]
pub struct KeyVersions {
    pub name: String,
    /// Its name without ids.
    pub pattern: String,
    /// The paths of the fields that end wrong. A report shows no others.
    pub differing_fields: Vec<String>,
    /// Whether a value of another key with that pattern is the name of a credential.
    pub names_credential: bool,
    /// In order. There is at least one.
    pub changes: Vec<KeyChange>,
}

impl KeyVersions {
    /// The values of all versions.
    pub fn leaves(&self) -> impl Iterator<Item = &Leaf> {
        self.changes.iter().flat_map(|change| change.before.iter().chain(&change.after)).flatten()
    }

    /// Those of the key with the first value that differs.
    pub(crate) fn of(run: &History, difference: &Difference) -> Option<Self> {
        if difference.id.source != Source::Key {
            return None;
        }
        let first = difference.fields.first()?.values().next()?;
        let fields = difference.fields.iter().map(|field| field.path.clone()).collect();
        let id = &difference.id;
        let versions = Self::named(run, &id.role, Some(id.variant), &first.record, fields)?;
        Some(Self { names_credential: difference.names_credential, ..versions })
    }

    /// Without a `database`, the key is that of the last one in which it has changed.
    pub(crate) fn named(
        run: &History,
        role: &str,
        database: Option<usize>,
        name: &str,
        differing_fields: Vec<String>,
    ) -> Option<Self> {
        let servers = KeyChanges::of(run, |server| *server.role == *role);
        let changes = servers.iter().find_map(|server| {
            let mut changes = server.of_key(name, VERSIONS_MAX)?;
            let database = database.or(changes.last().map(|change| change.database));
            changes.retain(|change| Some(change.database) == database);
            (!changes.is_empty()).then_some(changes)
        });
        let (name, pattern) = (name.into(), crate::state::leaves::pattern(name));
        Some(Self { name, pattern, differing_fields, names_credential: false, changes: changes? })
    }
}

impl KeyChange {
    /// For each field that differs, the values that it has lost and those that it has gained.
    pub fn differences(&self) -> BTreeMap<&str, [Vec<&str>; 2]> {
        let mut counts = BTreeMap::<_, isize>::new();
        for (leaves, step) in [(&self.before, -1), (&self.after, 1)] {
            for Leaf { path, value, .. } in leaves.iter().flatten() {
                *counts.entry((path.as_str(), value.as_str())).or_default() += step;
            }
        }
        let mut fields = BTreeMap::<_, [Vec<_>; 2]>::new();
        for ((path, value), count) in counts {
            if count != 0 && path != PRESENCE {
                let side = &mut fields.entry(path).or_default()[usize::from(count > 0)];
                side.extend(std::iter::repeat_n(value, count.unsigned_abs()));
            }
        }
        fields
    }
}
