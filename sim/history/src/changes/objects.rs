//! The changes of the stand-ins' stores, from the writes that have landed there.

use std::collections::BTreeMap;
use std::sync::Arc;

use holdover_standin::{Change, Fate};

use super::change::{Author, ItemId, StoreChange, Version};
use crate::history::History;
use crate::state::PRESENCE;
use crate::state::leaves::pattern;

impl History {
    /// In order. An object has the parameters that it was sent, and not those that its stand-in adds.
    pub(crate) fn stand_in_changes(&self) -> Vec<StoreChange> {
        let mut objects = BTreeMap::<(&str, &str), Version>::new();
        let mut changes = Vec::new();
        for outside in self.writes.iter().filter(|one| one.write.fate == Fate::Landed) {
            let write = &outside.write;
            let object = write.object.as_deref().map(|path| (&*outside.host, path));
            let before = object.and_then(|object| objects.remove(&object));
            let mut sent = Version::from([(PRESENCE.into(), vec!["exists".into()])]);
            let parameters = write.parameters.iter();
            sent.extend(parameters.map(|(name, value)| (name.clone(), vec![value.clone()])));
            let after = match write.change {
                Change::Deletes if object.is_some() => None,
                Change::Merges => Some(before.clone().into_iter().flatten().chain(sent).collect()),
                Change::Adds | Change::Replaces | Change::Deletes => Some(sent),
            };
            objects.extend(object.zip(after.clone()));
            let (collection, item, before) = match &write.object {
                Some(path) if write.change != Change::Adds => {
                    (pattern(path), ItemId::Object { path: path.clone() }, before)
                }
                _ => (write.operation.clone(), ItemId::Effect { serial: write.serial }, None),
            };
            if before.is_some() || after.is_some() {
                changes.push(StoreChange {
                    store: Arc::clone(&outside.host),
                    collection: collection.into(),
                    item,
                    before,
                    after,
                    at_ns: outside.at_ns,
                    by: outside.call.map(|call| Author::of_call(&self.operations, call)),
                    is_expiry: false,
                });
            }
        }
        changes
    }
}
