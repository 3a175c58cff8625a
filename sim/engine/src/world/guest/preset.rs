//! What a preset knows about its server, so that the harness can read the data without being told how.

use crate::world::World;

/// A kind of database server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PresetKind {
    Postgres,
    MySql,
    Redis,
}

/// The server that a preset runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Preset {
    pub kind: PresetKind,
    /// `None` for the standard port.
    pub port: Option<u16>,
    /// The password of the default user, if a setting requires one.
    pub password: Option<String>,
}

impl World {
    /// The hosts that run a preset, each with its server.
    #[doc(hidden)]
    pub fn presets(&self) -> Vec<(String, Preset)> {
        let core = self.core.borrow();
        let hosts = self.machines.iter().zip(&core.hosts);
        let presets = hosts.filter_map(|(machine, host)| {
            let preset = machine.guest.as_ref()?.preset()?;
            Some((host.name.to_string(), preset))
        });
        presets.collect()
    }
}
