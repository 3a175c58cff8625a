//! The part of a system's sites to which a sweep is limited.

use std::fmt;

use serde::{Deserialize, Serialize};

/// How far a sweep searches from the effects that the rules watch. A sweep of one depth starts with the
/// faults of the earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Depth {
    /// The staged experiments and the likeliest faults at the nearest sites, usually those of `Effects`.
    Quick = -1,
    /// An effect's request, and the claim, check, record and acknowledgement of its job.
    Effects,
    /// Everything else that the clients cause, and the renewal of leases.
    Workload,
    /// Start-up, health checks and idle housekeeping.
    All,
}

impl Depth {
    /// Every depth, in the order of the search.
    pub const EACH: &[Self] = &[Self::Quick, Self::Effects, Self::Workload, Self::All];

    /// The name, as in `--depth effects`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Quick => "quick",
            Self::Effects => "effects",
            Self::Workload => "workload",
            Self::All => "all",
        }
    }
}

impl fmt::Display for Depth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The user's choice of sites. A limited sweep runs only their core faults and follow-ups.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Scope {
    pub(crate) depth: Option<Depth>,
    pub(crate) focus: Option<String>,
}

impl Scope {
    pub(crate) fn is_limited(&self) -> bool {
        self.depth.is_some() || self.focus.is_some()
    }

    pub(crate) fn is_quick(&self) -> bool {
        self.depth == Some(Depth::Quick)
    }
}
