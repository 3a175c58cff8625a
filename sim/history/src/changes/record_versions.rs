//! The changes of one key, file or object, for a report.

use super::change::{ItemId, StoreChange};
use super::keys::KeyChanges;
use crate::history::History;
use crate::state::{Difference, Source};

/// Each version has the whole value, so a busy record has none.
const VERSIONS_MAX: usize = 200;

/// The story of a record that ends wrong.
#[derive(Clone, Debug)]
pub struct RecordVersions {
    /// The paths of the fields that end wrong. A report shows no others.
    pub differing_fields: Vec<String>,
    /// Whether a value of another record of its collection is the name of a credential.
    pub names_credential: bool,
    /// In order. There is at least one.
    pub changes: Vec<StoreChange>,
}

impl RecordVersions {
    /// The values of all versions, each after its field.
    pub fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        let versions = self.changes.iter().flat_map(|one| one.before.iter().chain(&one.after));
        let fields = versions.flatten();
        fields.flat_map(|(field, values)| values.iter().map(|value| (&**field, &**value)))
    }

    /// Those of the record with the first value that differs.
    pub(crate) fn of(run: &History, difference: &Difference) -> Option<Self> {
        let Difference { id, fields, names_credential, .. } = difference;
        let name = fields.first()?.values().next()?.record.to_string();
        let item = match id.source {
            Source::Key => ItemId::Key { database: id.variant, name },
            Source::File => ItemId::File { path: name },
            Source::Read => return None,
        };
        let fields = fields.iter().map(|field| field.path.clone()).collect();
        let versions = Self::of_item(run, &id.role, &item, fields)?;
        Some(Self { names_credential: *names_credential, ..versions })
    }

    /// `None` unless exactly one host with the role has changed the item, because each replica has its own.
    pub(crate) fn of_item(
        run: &History,
        role: &str,
        item: &ItemId,
        differing_fields: Vec<String>,
    ) -> Option<Self> {
        let mut by_host: Vec<Vec<_>> = match item {
            ItemId::Key { database, name } => {
                let servers = KeyChanges::of(run, |server| *server.role == *role);
                let changes = servers.iter().map(|one| one.of_key(*database, name, VERSIONS_MAX));
                changes.collect::<Option<_>>()?
            }
            ItemId::File { path } => {
                let logs = run.state.iter().flat_map(|state| &state.file_logs);
                let logs = logs.filter(|log| *log.host.role == *role);
                let changes =
                    logs.map(|log| log.changes(run, 0, VERSIONS_MAX, |own, _| own == path));
                changes.collect::<Option<_>>()?
            }
            ItemId::Object { .. } => {
                let mut changes = run.stand_in_changes();
                changes.retain(|one| *one.store == *role && one.item == *item && !one.is_void());
                vec![changes]
            }
            ItemId::Row(_) | ItemId::Effect { .. } => return None,
        };
        by_host.retain(|changes| !changes.is_empty());
        let [changes] = by_host.try_into().ok()?;
        Some(Self { differing_fields, names_credential: false, changes })
    }
}
