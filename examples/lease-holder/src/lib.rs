//! Replaceable workers that change routing rules under leases.
//!
//! * [`leases`]: accepts changes and assigns each to a worker, with a lease on the rule. When the
//!   lease expires, it reassigns the change.
//! * [`worker`]: polls for a change, applies it at the gateway and reports completion.
//! * [`gateway`]: stores the rules.
//! * [`log`], [`http`]: persistence and transport.
//!
//! The services emit holdover's built-in events, so its invariants and release checklist apply.

pub mod gateway;
pub mod http;
pub mod leases;
pub mod log;
pub mod worker;

use holdover_model::envelope::Envelope;
use holdover_model::intent::{Intent, IntentHash, PayloadHash, Target};
use holdover_model::lease::Holder;
use holdover_model::resource::ResourceId;
use serde::{Deserialize, Serialize};

/// The safeguard against a worker that has lost its lease.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Buggy: the worker checks its lease and then calls the gateway. It can pause in between.
    AsksFirst,
    /// Fixed: the gateway learns of a new holder before the holder does, and rejects all others.
    Fenced,
}

/// A requested change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Change {
    /// The reason, such as `release-7`. The same change for the same reason is applied once.
    pub reason: String,
    /// The rule to change.
    pub rule: String,
    /// The new route.
    pub route: String,
}

/// A worker's request to the gateway.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Write {
    /// The operation and attempt.
    pub envelope: Envelope,
    /// The rule to change.
    pub resource: ResourceId,
    /// The lease that authorizes the change.
    pub holder: Holder,
    /// The new route.
    pub route: String,
}

impl Change {
    /// The rule's full name.
    pub fn resource(&self) -> ResourceId {
        self.target().resource_id()
    }

    /// Hashes the intent. A different route, rule or reason gives a different hash.
    ///
    /// # Panics
    ///
    /// Panics if a name cannot be represented in JSON.
    pub fn hash(&self) -> IntentHash {
        let intent = Intent {
            run_id: self.reason.as_str().into(),
            step_id: self.rule.as_str().into(),
            principal: "release-bot".into(),
            target: self.target(),
            method: "route".into(),
            payload_hash: PayloadHash::of(self.route.as_bytes()),
            expected_version: None,
            approval_id: "none".into(),
            policy_version: "none".into(),
        };
        intent.seal().expect("a change is plain text").hash()
    }

    fn target(&self) -> Target {
        Target {
            system: "gateway".into(),
            environment: "staging".into(),
            resource: self.rule.clone(),
        }
    }
}
