//! What was read of both runs of a comparison, under the names that outcomes use. Those are the same in each run and on
//! each machine.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::comparison::{is_generated, replace_words};
use crate::history::History;
use crate::rows::Table;
use crate::snapshot::{Collection, CollectionKind};
use crate::state::{CollectionId, Source};

#[derive(Clone, Default)]
pub(super) struct Scope {
    lacks_tables: bool,
    lacks_records: bool,
    unread: BTreeSet<(Source, Arc<str>)>,
    omitted: BTreeSet<Collection>,
}

impl Scope {
    pub(super) fn of(runs: [&History; 2]) -> Self {
        let mut scope = Self::default();
        for run in runs {
            scope.lacks_tables |= run.tables.is_none();
            scope.lacks_records |= run.state.is_none();
            scope.unread.extend(run.state.iter().flat_map(|state| state.unread.iter().cloned()));
            let unread = run.tables.iter().flatten().filter(|table| !table.is_read());
            scope.omitted.extend(unread.map(collection_of));
        }
        scope
    }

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

    pub(super) fn omit(&mut self, collection: Collection) {
        self.omitted.insert(collection);
    }
}

/// Its name lacks the generated name of a database.
pub(super) fn collection_of(table: &Table) -> Collection {
    let name = replace_words(&table.name, is_generated);
    Collection { kind: CollectionKind::Table, role: Arc::clone(&table.role), name }
}

/// Its name lacks the project's directory.
pub(super) fn collection_of_records(id: &CollectionId) -> Collection {
    Collection { name: id.local(&id.pattern).into(), ..Collection::of_records(id) }
}
