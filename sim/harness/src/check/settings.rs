//! The stand-ins and stores of a run, with the user's settings of their rules.

use std::collections::BTreeSet;

use holdover_history::check::{self, DefaultRule, Place};
use holdover_history::state::read_back::Readers;

use super::store::{Databases, RecordLogs};
use crate::database::Database;
use crate::stand_in::StandIn;
use crate::world::World;

pub(crate) struct Settings {
    pub(crate) stand_ins: Vec<StandIn>,
    pub(crate) databases: Option<Databases>,
    /// Those with keys or plain files.
    pub(crate) record_stores: Vec<Database>,
    pub(crate) record_logs: RecordLogs,
    pub(crate) read_back: Readers,
    /// The clients whose failed writes are sent again.
    pub(crate) retried_clients: BTreeSet<String>,
}

impl Settings {
    pub(crate) fn is_empty(&self) -> bool {
        self.stand_ins.is_empty() && self.databases.is_none() && !self.has_state()
    }

    /// Starts to follow the files of the stores. A run without a verdict does not need them.
    pub(crate) fn watch_files(&self, world: &mut World) {
        if let Some(databases) = &self.databases {
            databases.watch_files(world);
        }
        self.record_logs.watch(world, &self.record_stores);
    }

    pub(crate) fn has_state(&self) -> bool {
        !self.read_back.is_empty() || !self.record_stores.is_empty()
    }

    /// The settings of a role's answers, keys and files.
    pub(super) fn record_store(&self, role: &str) -> Option<&Database> {
        self.record_stores.iter().find(|store| store.has_role(role))
    }

    /// Whether a role is a database server whose rows or keys are read.
    pub(crate) fn reads_server(&self, role: &str) -> bool {
        self.databases.as_ref().is_some_and(|databases| databases.has_server(role))
            || self.record_store(role).is_some_and(|store| store.is_server() && store.is_read())
    }

    /// Whether the user has declared that none of a role's data is to be compared.
    pub(crate) fn leaves_out(&self, role: &str) -> bool {
        let with_rows = self.databases.as_ref().and_then(|databases| databases.of_role(role));
        with_rows.into_iter().chain(self.record_store(role)).any(|store| !store.is_read())
    }

    pub(crate) fn has_rows(&self) -> bool {
        self.databases.as_ref().is_some_and(Databases::exist)
    }

    pub(super) fn stand_in(&self, host: &str) -> Option<&StandIn> {
        self.stand_ins.iter().find(|stand_in| stand_in.name == host)
    }

    pub(super) fn database(&self, role: &str, table: &str) -> Option<&Database> {
        self.databases.as_ref()?.of_table(role, table)
    }
}

impl check::Settings for Settings {
    fn has_rule(&self, rule: DefaultRule, place: Place<'_>) -> bool {
        match place {
            Place::StandIn(host) => self.stand_in(host).is_some_and(|api| api.has_rule(rule)),
            Place::Records(host) => {
                self.record_store(host).is_none_or(|store| store.has_rule(rule))
            }
            Place::Table(host, table) => {
                self.database(host, table).is_some_and(|store| store.has_rule(rule))
            }
        }
    }

    fn is_exact(&self, place: Place<'_>) -> bool {
        match place {
            Place::StandIn(host) => self.stand_in(host).is_some_and(|api| api.has_exact_data),
            Place::Records(role) => self.record_store(role).is_some_and(|store| store.is_exact),
            Place::Table(host, table) => {
                self.database(host, table).is_some_and(|store| store.is_exact)
            }
        }
    }

    fn compares_table(&self, role: &str, table: &str) -> bool {
        self.database(role, table).is_some_and(|store| !store.ignores_table(table))
    }

    fn has_declared_states(&self) -> bool {
        self.databases
            .iter()
            .flat_map(|databases| &databases.all)
            .any(Database::has_declared_states)
    }

    fn retries(&self, client: &str) -> bool {
        self.retried_clients.contains(client)
    }
}
