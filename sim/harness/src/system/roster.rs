//! The hosts of a workload that decide which checks it gets.

use crate::world::World;
use crate::world::guest::Preset;

#[derive(Default)]
pub(crate) struct Roster {
    /// Each after its host's name.
    pub(super) presets: Vec<(String, Preset)>,
    pub(super) clients: Vec<String>,
    /// All other hosts.
    pub(super) servers: Vec<String>,
    pub(super) has_programs: bool,
}

impl Roster {
    /// Assumes that `world` has just been built, and so has none of holdover's own clients.
    pub(crate) fn of(world: &World) -> Self {
        let (clients, servers): (Vec<_>, Vec<_>) =
            world.hosts().into_iter().partition(|host| host.is_client);
        Self {
            presets: world.presets(),
            clients: clients.into_iter().map(|host| host.name).collect(),
            servers: servers.into_iter().map(|host| host.name).collect(),
            has_programs: !world.programs().is_empty(),
        }
    }
}
