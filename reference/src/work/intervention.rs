//! Operator actions on the running system.
//!
//! An action is skipped if its host is down at the planned time.

use std::fmt;

use holdover_model::role::Signal;
use serde::{Deserialize, Serialize};

use super::Effect;

/// An operator's action.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Intervention {
    /// Revokes any lease on the effect's resource.
    Revoke(Effect),
    /// Deletes and recreates the effect's resource.
    Recreate(Effect),
    /// Reloads the destination with an invalid fence configuration.
    Misconfigure,
}

impl Intervention {
    /// The affected host.
    pub(crate) fn host(self) -> &'static str {
        match self {
            Self::Revoke(_) => "authority",
            Self::Recreate(_) | Self::Misconfigure => "destination",
        }
    }

    /// The signal that the host's role receives.
    pub(crate) fn signal(self) -> Signal {
        match self {
            Self::Revoke(effect) => Signal::Revoke(effect.target().resource_id()),
            Self::Recreate(effect) => Signal::Recreate(effect.target().resource_id()),
            Self::Misconfigure => Signal::Misconfigure,
        }
    }
}

impl fmt::Display for Intervention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Revoke(effect) => {
                write!(f, "the lease on {} is revoked", effect.target().resource_id())
            }
            Self::Recreate(effect) => {
                write!(f, "{} is deleted and recreated", effect.target().resource_id())
            }
            Self::Misconfigure => f.write_str("the destination's fence is misconfigured"),
        }
    }
}
