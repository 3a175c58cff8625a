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
        let versions = Self::named(run, &difference.id.role, &first.record)?;
        Some(Self { names_credential: difference.names_credential, ..versions })
    }

    pub(crate) fn named(run: &History, role: &str, name: &str) -> Option<Self> {
        let servers = KeyChanges::of(run, |server| *server.role == *role);
        let mut all = servers.iter().filter_map(|server| server.of_key(name, VERSIONS_MAX));
        Some(Self {
            name: name.into(),
            pattern: crate::state::leaves::pattern(name),
            names_credential: false,
            changes: all.find(|changes| !changes.is_empty())?,
        })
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
