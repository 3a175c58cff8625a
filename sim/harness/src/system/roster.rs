//! The hosts of a workload that decide which checks it gets.

use std::sync::Arc;

use serde_json::Value;

use super::any::AnySystem;
use crate::plan::Plan;
use crate::world::guest::Preset;
use crate::world::{Pulse, World, machine};

#[derive(Default)]
pub(crate) struct Roster {
    /// Each after its host's name.
    pub(super) presets: Vec<(String, Preset)>,
    pub(super) clients: Vec<String>,
    pub(super) has_programs: bool,
}

impl Roster {
    /// Assumes that `world` has just been built, and so has none of holdover's own clients.
    pub(crate) fn of(world: &World) -> Self {
        let clients = world.hosts().into_iter().filter(|host| host.is_client);
        Self {
            presets: world.presets(),
            clients: clients.map(|host| host.name.to_string()).collect(),
            has_programs: !world.programs().is_empty(),
        }
    }
}

impl AnySystem {
    /// The first call for a workload builds its world.
    pub(crate) fn roster(&self, work: &Value) -> Arc<Roster> {
        let find = |_: &Pulse| {
            let plan = Plan::new(work.clone(), 0);
            // A new world reseeds its thread, on which a run may be in progress. An invalid workload has no hosts.
            machine::on_its_own(|| {
                self.rehearse(&plan).map(|world| Roster::of(&world)).unwrap_or_default()
            })
        };
        self.rosters.get(work.to_string(), &Pulse::default(), find)
    }
}
