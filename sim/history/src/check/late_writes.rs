//! The data that faults have made a run write in skipped time.
//!
//! For example, a retry was queued for an hour later and never cancelled, so a customer is promoted twice. The data was
//! right after recovery, and must be compared again. What a fault-free run also writes that late is left out, because the
//! references have not aged.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::references::{Reference, References};
use crate::history::History;
use crate::operation::{HostKind, SiteName, Store};
use crate::snapshot::{Collection, CollectionKind};
use crate::state::Source;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Destination {
    Table {
        store: Arc<str>,
        table: String,
    },
    /// A command may write any key of its store.
    Keys {
        store: Arc<str>,
        site: SiteName,
    },
    StandIn {
        host: Arc<str>,
        operation: String,
        /// A timer's report and a late mail to a customer may share their route.
        outline: String,
    },
}

#[derive(Default)]
pub(super) struct LateWrites(BTreeSet<Destination>);

impl LateWrites {
    /// `run` has settled at `settled_ns`.
    pub(super) fn of(run: &History, settled_ns: u64, references: &dyn References) -> Self {
        let baseline = references.baseline();
        let Some(usual) = baseline.runs.first() else { return Self::default() };
        let mut late = destinations(run, settled_ns);
        if !late.is_empty()
            && let Some(lasting) = references.get(Reference::Lasting)
        {
            let by_time = destinations(&lasting, usual.end_ns);
            late.retain(|destination| !by_time.contains(destination));
        }
        Self(late)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn may_change(&self, collection: &Collection) -> bool {
        self.0.iter().any(|destination| match (destination, collection.kind) {
            (Destination::Table { store, table }, _) => collection.is_table(store, table),
            (Destination::Keys { store, .. }, CollectionKind::Records(Source::Key)) => {
                *store == collection.role
            }
            (Destination::StandIn { host, .. }, CollectionKind::Objects) => {
                *host == collection.role
            }
            (Destination::StandIn { host, operation, .. }, CollectionKind::Effects) => {
                (host, operation) == (&collection.role, &collection.name)
            }
            _ => false,
        })
    }
}

fn destinations(run: &History, after_ns: u64) -> BTreeSet<Destination> {
    let mut all = BTreeSet::new();
    for write in run.row_writes.iter().filter(|write| write.at_ns > after_ns) {
        all.insert(Destination::Table {
            store: Arc::clone(&write.store),
            table: write.table.clone(),
        });
    }
    for call in run.operations.iter().filter(|call| call.at_ns > after_ns) {
        if call.host.kind == HostKind::Server
            && call.delivery.store == Some(Store::Other)
            && call.is_write()
            && let Some(store) = &call.peer
        {
            all.insert(Destination::Keys {
                store: Arc::clone(&store.role),
                site: call.site_name(),
            });
        }
    }
    for outside in run.writes.iter().filter(|outside| outside.at_ns > after_ns) {
        let operation = outside.write.operation.clone();
        all.insert(Destination::StandIn {
            host: Arc::clone(&outside.host),
            operation,
            outline: outside.outline.clone(),
        });
    }
    all
}
