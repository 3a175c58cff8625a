//! The safeguards as settings, each with the small pure function that decides.
//!
//! A design is what a team writes down: which check its destination makes, who allocates
//! identities, what a timeout means. The first value of every setting is the safe default;
//! the others are what real systems do. Roles ask the design for every such decision, so
//! a design file changes what the very same state machines do.
//!
//! ```
//! use holdover_model::design::{Design, fence::Check};
//!
//! let design: Design = Design::from_toml("my-design.toml", r#"
//!     name = "ours"
//!     [fence]
//!     check = "at-least-highest-seen"
//!     advance = "on-first-write"
//! "#).unwrap();
//! assert_eq!(design.fence.check, Check::AtLeastHighestSeen);
//! ```
//!
//! From the bottom up: `vocabulary`, `value`, `setting` and `asked` are what every section is made of,
//! and `section` declares one; then come the sections, the list of all `sections`, and the [`Design`]
//! here. What can be done with a whole design is above it: `decision` is what roles ask, `change` leads
//! to other designs, `read` and `write` to its file.

pub mod approval;
pub mod asked;
pub mod authority;
pub mod binds;
pub mod change;
pub mod changeable;
mod claims;
pub mod cost;
mod decision;
pub mod destination;
pub mod edit;
pub mod explain;
pub mod fence;
pub mod identity;
pub mod lease;
mod named;
mod read;
pub mod recovery;
mod section;
mod sections;
pub mod setting;
mod value;
mod write;

use holdover_events::design::refusal;
use serde::{Deserialize, Serialize};

#[doc(inline)]
pub use holdover_events::design::{DesignError, guarantee, vocabulary};
pub use named::NAMED;
pub use sections::{SECTIONS, sections};

use cost::Cost;
use setting::{SettingId, SettingSet};

use crate::invariant::InvariantId;

/// One handover and identity design: a name, what it claims, the setting of every safeguard, and
/// what it would take to change one.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct Design {
    /// What the design is called.
    pub name: String,
    /// What it is and why it does or does not work, in a sentence or two.
    pub summary: String,
    /// The report, article or system that it comes from.
    pub source: String,
    /// The invariants that it is known to break: the first one in the shortest run, the others
    /// before anything else in longer runs. Empty for a safe design.
    pub expect: Vec<InvariantId>,
    /// The settings that its team cannot change; never a claim.
    #[serde(deserialize_with = "changeable::fixed", skip_serializing_if = "changeable::is_unsaid")]
    pub fixed: SettingSet,
    /// What the design claims. Only claims are checked.
    pub guarantee: guarantee::Guarantee,
    /// How the authority hands out leases.
    pub authority: authority::AuthoritySettings,
    /// How a lease ends and how it is kept.
    pub lease: lease::LeaseSettings,
    /// How a stale worker's write is kept out.
    pub fence: fence::FenceSettings,
    /// How an intent gets its operation id.
    pub identity: identity::IdentitySettings,
    /// What follows a timeout.
    pub recovery: recovery::RecoverySettings,
    /// What the destination compares, and how it keeps evidence.
    pub destination: destination::DestinationSettings,
    /// What a consent covers.
    pub approval: approval::ApprovalSettings,
    /// What changes cost its team, as far as it says so.
    #[serde(skip_serializing_if = "changeable::is_unsaid")]
    pub cost: changeable::Costs,
}

impl Design {
    /// Whether its team cannot change a setting.
    pub fn is_fixed(&self, setting: SettingId) -> bool {
        self.fixed.contains(setting)
    }

    /// The same design with one more setting, or section, that cannot be changed.
    ///
    /// # Errors
    ///
    /// When there is no such setting or section, or it is a claim: one line with what would be
    /// accepted.
    pub fn fixing(mut self, name: &str) -> Result<Self, DesignError> {
        self.fixed = self.fixed.or(changeable::Part::named(name)?.settings());
        Ok(self)
    }

    /// What it costs its team to change a setting: what the file says of it, or of its section, or
    /// else what such a change [usually](cost) takes.
    ///
    /// # Panics
    ///
    /// For a claim: it is what has to be kept.
    pub fn cost(&self, setting: SettingId) -> Cost {
        self.cost.of(setting)
    }
}
