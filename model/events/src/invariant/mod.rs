//! The built-in invariants, as folds over events.
//!
//! Each invariant observes the events in the order in which they happened. Invariants depend on
//! neither the protocol roles nor the simulator, so they also check production logs.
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
mod implied;
mod need;
mod ownership;
mod partial;
mod recovery;
mod settling;
mod state;
mod violation;

use serde::{Deserialize, Serialize};

pub use id::InvariantId;
#[doc(hidden)]
pub use need::{Link, Need};
#[doc(hidden)]
pub use partial::{Doubt, PartialMonitor};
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
    /// Creates a monitor for a design that claims `guarantee`.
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

    /// Observes the next event.
    ///
    /// # Errors
    ///
    /// Returns the first violation that the event causes.
    pub fn observe(&mut self, event: &Event) -> Result<(), Box<Violation>> {
        let first = self.observe_each(event).into_iter().next();
        first.map_or(Ok(()), |violation| Err(Box::new(violation)))
    }

    /// Observes the next event and returns every violation that it causes.
    pub fn observe_each(&mut self, event: &Event) -> Vec<Violation> {
        self.settling.observe(event);
        let mut found = violation::Violations::default();
        self.ownership.observe(event, &mut found);
        self.identity.observe(event, &mut found);
        self.effect.observe(event, &mut found);
        self.state.observe(event, &mut found);
        self.recovery.observe(event, &mut found);
        self.approval.observe(event, &mut found);
        found.0
    }

    /// Checks liveness, once faults have stopped and the system has had time to recover.
    ///
    /// # Errors
    ///
    /// Returns a violation if a request or operation has not settled.
    pub fn finish(&self) -> Result<(), Box<Violation>> {
        self.settling.unsettled().next().map_or(Ok(()), |violation| Err(Box::new(violation)))
    }

    /// Returns whether every request has a response and every operation is settled.
    pub fn is_settled(&self) -> bool {
        self.settling.is_settled()
    }

    /// Returns the number of answered requests.
    pub fn answered(&self) -> usize {
        self.settling.answered()
    }
}
