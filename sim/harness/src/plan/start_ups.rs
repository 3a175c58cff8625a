//! The seeds from which programs start up.

use serde::{Deserialize, Serialize};

use crate::random::Seed;

/// The source of the random values that programs draw while they start.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum StartUps {
    /// Runs with one boot seed share their start-ups, so a sweep can restore them from boot images. Programs start on
    /// a grid in simulated time, and restarts back off.
    Shared {
        /// The seed of every start-up.
        boot_seed: Seed,
        /// Replaces it for the clients. Runtimes seed their generators at start-up, so a client would otherwise draw
        /// the same workload in all of those runs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        client_seed: Option<Seed>,
    },
    /// Programs start at any time, with values from the plan's own seed.
    Unshared,
}

impl StartUps {
    /// Start-ups in which the clients have the boot seed too.
    pub fn shared(boot_seed: Seed) -> Self {
        Self::Shared { boot_seed, client_seed: None }
    }

    /// The boot seed, if the start-ups are shared.
    pub fn boot_seed(self) -> Option<Seed> {
        if let Self::Shared { boot_seed, .. } = self { Some(boot_seed) } else { None }
    }

    pub(super) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Default for StartUps {
    fn default() -> Self {
        Self::shared(Seed(0))
    }
}
