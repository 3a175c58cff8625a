//! Designs: the safeguards of a lease and idempotency protocol, expressed as settings.
//!
//! A design states which check the destination makes, which component allocates operation ids, how
//! timeouts are handled, and so on. The first value of each setting is the safe default, and the
//! others come from real systems. The [roles](crate::role) consult the design for each such
//! decision, so one set of state machines implements every design.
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
//! Each section of the file has a module, such as [`fence`]. [`change`] derives one design from
//! another, [`edit`] applies changes to a file, and [`explain`] documents the settings.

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
pub mod handover;
pub mod identity;
pub mod lease;
mod named;
mod read;
pub mod recovery;
pub mod request;
mod section;
mod sections;
pub mod setting;
mod template;
mod value;
pub mod workload;
mod write;

use holdover_events::design::refusal;
use serde::{Deserialize, Serialize};

#[doc(inline)]
pub use holdover_events::design::{DesignError, guarantee, vocabulary};
pub use named::NAMED;
pub use sections::{SECTIONS, sections};
pub use template::{TEMPLATES, template};

use changeable::is_default;
use cost::Cost;
use setting::{SettingId, SettingSet};

use crate::invariant::InvariantId;

/// A takeover and identity design: its guarantees, its safeguards and the cost of changing them.
///
/// Load one with [`Design::named`] or [`Design::from_toml`]. The default design is safe.
// The checksums of saved plans depend on the order of the fields, and on which of them are omitted.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(expecting = "a design", deny_unknown_fields, default)]
pub struct Design {
    /// The design's name.
    pub name: String,
    /// A short description of the design and why it is safe or broken.
    pub summary: String,
    /// The bug report, publication or system that it models.
    pub source: String,
    /// The invariants that it is known to break; empty for a safe design. The shortest
    /// counterexample breaks the first entry. The others can be the first to break in longer runs.
    pub expect: Vec<InvariantId>,
    /// The settings that a repair must not change. Never contains a claim.
    #[serde(deserialize_with = "changeable::fixed", skip_serializing_if = "is_default")]
    pub fixed: SettingSet,
    /// The guarantees that the design claims. Unclaimed guarantees are not checked.
    pub guarantee: guarantee::Guarantee,
    /// How the authority grants leases.
    pub authority: authority::AuthoritySettings,
    /// How leases expire and are renewed.
    pub lease: lease::LeaseSettings,
    /// How a stale worker's writes are rejected.
    pub fence: fence::FenceSettings,
    /// How operation ids are allocated and checked.
    pub identity: identity::IdentitySettings,
    /// How timeouts, retries and lost workers are handled.
    pub recovery: recovery::RecoverySettings,
    /// How the destination validates writes and stores receipts.
    pub destination: destination::DestinationSettings,
    /// The scope and reuse of approvals.
    pub approval: approval::ApprovalSettings,
    /// How requests are keyed and matched with their replies.
    #[serde(skip_serializing_if = "is_default")]
    pub request: request::RequestSettings,
    /// What carries over from one lease to the next.
    #[serde(skip_serializing_if = "is_default")]
    pub handover: handover::HandoverSettings,
    /// The kinds of write that clients request.
    #[serde(skip_serializing_if = "is_default")]
    pub workload: workload::WorkloadSettings,
    /// Overrides of the default cost of changing each setting.
    #[serde(skip_serializing_if = "is_default")]
    pub cost: changeable::Costs,
}

impl Design {
    /// Returns `true` if a repair must not change `setting`.
    pub fn is_fixed(&self, setting: SettingId) -> bool {
        self.fixed.contains(setting)
    }

    /// Marks a setting or a whole section as fixed.
    ///
    /// # Errors
    ///
    /// Returns an error if `name` is unknown or is a claim.
    pub fn fixing(mut self, name: &str) -> Result<Self, DesignError> {
        self.fixed = self.fixed.or(changeable::Part::named(name)?.settings());
        Ok(self)
    }

    /// Returns the cost of changing `setting`: its `[cost]` entry, its section's entry, or the
    /// [default](cost).
    ///
    /// # Panics
    ///
    /// Panics if `setting` is a claim.
    pub fn cost(&self, setting: SettingId) -> Cost {
        self.cost.of(setting)
    }
}
