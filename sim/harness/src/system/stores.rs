//! The stores that a run compares: those that its system declares, and in Rust also those that its hosts imply.

use serde_json::Value;

use super::any::AnySystem;
use super::roster::Roster;
use crate::database::Database;
use crate::world::guest::{Preset, PresetKind};

impl AnySystem {
    /// The stores of a workload. The first call for a workload builds its world.
    pub(crate) fn stores(&self, work: &Value) -> Vec<Database> {
        // A system file declares every store itself.
        if self.interface().is_file() {
            return self.declared_stores(work);
        }
        self.stores_of(&self.roster(work), work)
    }

    /// Like [`stores`](Self::stores), if the workload's hosts are known.
    pub(crate) fn stores_of(&self, roster: &Roster, work: &Value) -> Vec<Database> {
        let declared = self.declared_stores(work);
        if self.interface().is_file() || !self.is_compared(roster, work) {
            return declared;
        }
        let stores = with_presets(declared, roster.presets.clone());
        // Agents compare the state through the tools that read it.
        if self.has_agents() {
            return stores;
        }
        let stand_ins = self.stand_ins();
        let mut servers = roster.servers.clone();
        servers.retain(|host| stand_ins.iter().all(|stand_in| stand_in.name() != host));
        with_disks(stores, servers)
    }

    /// Whether the system has a program, a stand-in or a declared store, and so gets every automatic rule.
    ///
    /// Judging by those takes fault-free runs. Any other system runs only the plans that it is given, because a test may
    /// count in memory that it shares with its hosts.
    pub(super) fn is_compared(&self, roster: &Roster, work: &Value) -> bool {
        roster.has_programs
            || !self.stand_ins().is_empty()
            || !self.declared_stores(work).is_empty()
    }

    /// The [stores](Self::stores) that have rows.
    pub(crate) fn databases(&self, work: &Value) -> Vec<Database> {
        self.stores(work).into_iter().filter(Database::has_rows).collect()
    }
}

/// Adds each preset that no store covers yet, with the settings that a system file would give it.
fn with_presets(mut stores: Vec<Database>, mut presets: Vec<(String, Preset)>) -> Vec<Database> {
    // `db` also stands for `db-2`, so it must come first.
    presets.sort_by(|(one, _), (other, _)| one.cmp(other));
    for (host, Preset { kind, port, password }) in presets {
        let mut store = match kind {
            PresetKind::Postgres => Database::postgres(&host),
            PresetKind::MySql => Database::mysql(&host),
            PresetKind::Redis => Database::redis(&host),
        };
        if stores.iter().any(|known| known.covers(store.engine, &host)) {
            continue;
        }
        if let Some(port) = port {
            store = store.port(port);
        }
        if let Some(password) = password {
            store = store.login("default", &password);
        }
        stores.push(store);
    }
    stores
}

/// Adds the SQLite databases and other files of each host that is no database server, unless a store covers them.
fn with_disks(mut stores: Vec<Database>, mut hosts: Vec<String>) -> Vec<Database> {
    // `web` also stands for `web-2`, so it must come first.
    hosts.sort();
    for host in hosts {
        if stores.iter().any(|known| known.is_server() && known.is_on(&host)) {
            continue;
        }
        for store in [Database::sqlite(&host), Database::files(&host)] {
            if !stores.iter().any(|known| known.covers(store.engine, &host)) {
                stores.push(store);
            }
        }
    }
    stores
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::database::Engine;

    #[test]
    fn each_server_is_read_once_and_declared_settings_win() {
        let preset = |host: &str, kind, port| (host.into(), Preset { kind, port, password: None });
        let presets = vec![
            preset("db-2", PresetKind::Postgres, None),
            preset("db", PresetKind::Postgres, None),
            preset("cache-1", PresetKind::Redis, None),
            preset("shop", PresetKind::MySql, Some(3307)),
        ];
        let declared = vec![Database::redis("cache").ignore("*"), Database::files("shop")];
        let stores = with_presets(declared, presets);
        let facts: Vec<_> =
            stores.iter().map(|store| (&*store.host, store.port, store.is_read())).collect();
        let expected =
            [("cache", 6379, false), ("shop", 0, true), ("db", 5432, true), ("shop", 3307, true)];
        assert_eq!(facts, expected);
    }

    #[test]
    fn each_disk_is_read_once_unless_it_is_a_database_servers() {
        let declared = vec![Database::postgres("db"), Database::files("web").ignore("*")];
        let stores = with_disks(declared, ["web-2", "db", "web"].map(String::from).into());
        let facts: Vec<_> =
            stores.iter().map(|store| (&*store.host, store.engine, store.is_read())).collect();
        let expected = [
            ("db", Engine::Postgres, true),
            ("web", Engine::Files, false),
            ("web", Engine::Sqlite, true),
        ];
        assert_eq!(facts, expected);
    }
}
