//! The stores that a run compares: those that its system declares, and in Rust also its presets.
//!
//! Reading a server enters a run's digest, and a Rust workload has no place for a switch. A saved plan therefore has a
//! note if its run had these defaults, and [`AnySystem::as_saved`] turns them off for any other.

use holdover_history::rows::RacingTables;
use serde_json::Value;

use super::any::AnySystem;
use crate::database::Database;
use crate::plan::{Plan, QUIET_LINK, SavedPlan};
use crate::random::Seed;
use crate::world::guest::{Preset, PresetKind};
use crate::world::{Order, Pulse, World, machine};

impl AnySystem {
    /// This system with the defaults under which a plan was saved. Up to version 0.1.5, a Rust system compared neither its
    /// presets nor the tables of racing clients.
    ///
    /// [Replays](crate::sweep::replay) do this themselves. Call it before you pass `saved.plan` to a function that
    /// takes a bare plan.
    #[must_use]
    pub fn as_saved(&self, saved: &SavedPlan) -> Self {
        let mut system = self.clone();
        // A system file keeps its switches in the workload.
        system.omits_default_stores =
            !self.interface().is_file() && !saved.is_handwritten() && !saved.has_default_stores();
        system
    }

    /// Whether presets and the tables of racing clients are compared without being asked for.
    pub(crate) fn has_default_stores(&self) -> bool {
        !self.interface().is_file() && !self.omits_default_stores
    }

    /// The stores of a workload. The first call for a workload builds its world.
    pub(crate) fn stores(&self, work: &Value) -> Vec<Database> {
        if !self.has_default_stores() {
            return self.declared_stores(work);
        }
        self.stores_by_default(work)
    }

    /// Whether [`as_saved`](Self::as_saved) has changed the runs of a workload. Otherwise they share their references.
    pub(super) fn omits_stores_of(&self, work: &Value) -> bool {
        self.omits_default_stores && !self.stores_by_default(work).is_empty()
    }

    fn stores_by_default(&self, work: &Value) -> Vec<Database> {
        let find = |_: &Pulse| {
            let plan = Plan {
                seed: Seed(0),
                heal_at_us: 0,
                order: Order::default(),
                link: QUIET_LINK,
                work: work.clone(),
                faults: Vec::new(),
            };
            // A new world reseeds its thread, on which a run may be in progress. An invalid workload has no hosts.
            machine::on_its_own(|| {
                self.rehearse(&plan).map(|world| world.presets()).unwrap_or_default()
            })
        };
        let presets = self.presets.get(work.to_string(), &Pulse::default(), find);
        with_presets(self.declared_stores(work), presets.to_vec())
    }

    /// Like [`stores`](Self::stores), for a world that has just been built for the workload.
    pub(crate) fn stores_in(&self, world: &World, work: &Value) -> Vec<Database> {
        let presets = if self.has_default_stores() { world.presets() } else { Vec::new() };
        with_presets(self.declared_stores(work), presets)
    }

    /// The [stores](Self::stores) that have rows.
    pub(crate) fn databases(&self, work: &Value) -> Vec<Database> {
        self.stores(work).into_iter().filter(Database::has_rows).collect()
    }

    pub(crate) fn racing_tables(&self, work: &Value) -> RacingTables {
        let is_default = || self.has_default_stores() && !self.databases(work).is_empty();
        if self.switches(work).refines_state || is_default() {
            RacingTables::Compared
        } else {
            RacingTables::LeftOut
        }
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
        stores.push(store.read_all(true));
    }
    stores
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
