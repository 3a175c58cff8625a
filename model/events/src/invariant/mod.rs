//! What must hold, as folds over events.
//!
//! Every invariant sees every event in the order in which the facts became true, keeps
//! what it needs, and says in one sentence what broke. Invariants know nothing of roles
//! or of the world: a production system that logs the same events can be checked by them.
//!
//! ```
//! use holdover_events::event::Event;
//! use holdover_events::invariant::{InvariantId, Monitor};
//! use holdover_events::lease::{Epoch, Lease, Timestamp};
//!
//! let lease = Lease {
//!     resource: "staging/routing-rule".into(),
//!     worker: "worker-A".into(),
//!     epoch: Epoch(41),
//!     expires_at: Timestamp { unix_ns: 0 },
//! };
//! let mut monitor = Monitor::new(Default::default());
//! let granted = Event::LeaseGranted { lease, granted_at: Timestamp { unix_ns: 0 } };
//! monitor.observe(&granted).unwrap();
//! let violation = monitor.observe(&granted).unwrap_err();
//! assert_eq!(violation.invariant, InvariantId::EpochMonotonic);
//! ```

mod approval;
mod effect;
mod id;
mod identity;
mod ownership;
mod recovery;
mod settling;
mod state;
mod violation;

use serde::{Deserialize, Serialize};

pub use id::InvariantId;
pub use violation::{Subject, Violation};

use crate::design::guarantee::Guarantee;
use crate::event::Event;

/// All invariants over one run.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Monitor {
    ownership: ownership::Ownership,
    identity: identity::Identity,
    effect: effect::Effects,
    state: state::States,
    recovery: recovery::Recovery,
    approval: approval::Approvals,
    settling: settling::Settling,
}

impl Monitor {
    /// Invariants that have seen nothing yet; `guarantee` is what the design claims.
    pub fn new(guarantee: Guarantee) -> Self {
        Self {
            ownership: ownership::Ownership::new(guarantee),
            identity: identity::Identity::new(guarantee),
            effect: effect::Effects::default(),
            state: state::States::default(),
            recovery: recovery::Recovery::new(guarantee),
            approval: approval::Approvals::new(guarantee),
            settling: settling::Settling::default(),
        }
    }

    /// Takes the next event.
    ///
    /// # Errors
    ///
    /// When an invariant is broken by it.
    pub fn observe(&mut self, event: &Event) -> Result<(), Box<Violation>> {
        self.settling.observe(event);
        self.ownership.observe(event)?;
        self.identity.observe(event)?;
        self.effect.observe(event)?;
        self.state.observe(event)?;
        self.recovery.observe(event)?;
        self.approval.observe(event)
    }

    /// The same, but every invariant is asked, also when an earlier one is broken: for those who have
    /// to keep some of them only.
    pub fn observe_each(&mut self, event: &Event) -> Vec<Violation> {
        self.settling.observe(event);
        let found = [
            self.ownership.observe(event),
            self.identity.observe(event),
            self.effect.observe(event),
            self.state.observe(event),
            self.recovery.observe(event),
            self.approval.observe(event),
        ];
        found.into_iter().filter_map(|found| found.err().map(|violation| *violation)).collect()
    }

    /// Looks at what is left once faults have stopped and everything has had its time.
    ///
    /// # Errors
    ///
    /// When an operation has not settled.
    pub fn finish(&self) -> Result<(), Box<Violation>> {
        self.settling.finish()
    }

    /// Whether every request that was made is answered and every operation settled.
    pub fn is_settled(&self) -> bool {
        self.settling.is_settled()
    }

    /// How many requests have been answered.
    pub fn answered(&self) -> usize {
        self.settling.answered()
    }
}
