//! The hosts of a workload that decide which checks it gets.

use crate::world::World;
use crate::world::guest::Preset;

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
            clients: clients.map(|host| host.name.clone()).collect(),
            has_programs: !world.programs().is_empty(),
        }
    }
}
