//! The part of a system's sites to which a sweep is limited.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The distance of a site from the effects that the rules watch. A sweep of one depth includes the
/// earlier ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Depth {
    /// An effect's request, and the claim, check, record and acknowledgement of its job.
    Effects,
    /// Everything else that the clients cause, and the renewal of leases.
    Workload,
    /// Start-up, health checks and idle housekeeping.
    All,
}

impl Depth {
    /// Every depth, in the order of the search.
    pub const EACH: &[Self] = &[Self::Effects, Self::Workload, Self::All];

    /// The name, as in `--depth effects`.
    pub fn name(self) -> &'static str {
        match self {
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
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_unpacked: bool,
}

impl Scope {
    pub(crate) fn is_limited(&self) -> bool {
        self.depth.is_some() || self.focus.is_some()
    }

    pub(crate) fn packs_pauses(&self) -> bool {
        self.is_limited() && !self.is_unpacked
    }
}
