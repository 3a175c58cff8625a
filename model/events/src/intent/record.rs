//! The intent record, whose fields all affect authorization or outcome.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::digest::digest_type;
use crate::identity::{ApprovalId, RunId, StepId};
use crate::resource::{ResourceId, ResourceVersion};

digest_type! {
    /// SHA-256 of the payload that an effect writes. Evidence names payloads by hash only.
    PayloadHash
}

impl PayloadHash {
    /// The hash of an empty payload.
    pub const NOTHING: Self = Self([
        0xe3, 0xb0, 0xc4, 0x42, 0x98, 0xfc, 0x1c, 0x14, 0x9a, 0xfb, 0xf4, 0xc8, 0x99, 0x6f, 0xb9,
        0x24, 0x27, 0xae, 0x41, 0xe4, 0x64, 0x9b, 0x93, 0x4c, 0xa4, 0x95, 0x99, 0x1b, 0x78, 0x52,
        0xb8, 0x55,
    ]);

    /// Hashes a payload.
    pub fn of(payload: &[u8]) -> Self {
        Self(Sha256::digest(payload).into())
    }
}

/// The bytes that an effect writes.
///
/// They are never logged: `Debug` prints their length, and events contain only their hash.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Payload(Arc<[u8]>);

impl Payload {
    /// Creates a payload from its bytes.
    pub fn new(bytes: impl AsRef<[u8]>) -> Self {
        Self(Arc::from(bytes.as_ref()))
    }

    /// Returns the bytes.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the hash that identifies this payload in events.
    pub fn hash(&self) -> PayloadHash {
        PayloadHash::of(&self.0)
    }
}

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "payload of {} bytes", self.0.len())
    }
}

/// The resource that an effect changes.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Target {
    /// The system that owns the resource (`payments`), without slashes.
    pub system: String,
    /// The deployment (`production`), without slashes.
    pub environment: String,
    /// The resource within it (`webhook/account-418`).
    pub resource: String,
}

impl Target {
    /// Returns the resource's full name, as used in leases, fences and receipts.
    pub fn resource_id(&self) -> ResourceId {
        let Self { system, environment, resource } = self;
        ResourceId::new([system, "/", environment, "/", resource].concat())
    }
}

/// The immutable record of one intended effect.
///
/// Changing the payload, target, version, approval or policy produces a different intent:
///
/// ```
/// use holdover_events::intent::{Intent, PayloadHash, Target};
/// use holdover_events::resource::{Incarnation, ResourceVersion, Version};
///
/// let approved = ResourceVersion { incarnation: Incarnation(1), version: Version(27) };
/// let intent = Intent {
///     run_id: "cc-9021".into(),
///     step_id: "rotate-webhook".into(),
///     principal: "claude-code-release".into(),
///     target: Target {
///         system: "payments".into(),
///         environment: "production".into(),
///         resource: "webhook/account-418".into(),
///     },
///     method: "update_destination".into(),
///     payload_hash: PayloadHash::of(b"https://hooks.example/new"),
///     expected_version: Some(approved),
///     approval_id: "approval-552".into(),
///     policy_version: "policy-2026-09-06.4".into(),
/// };
/// let hash = intent.clone().seal()?.hash();
///
/// for changed in [
///     Intent { payload_hash: PayloadHash::of(b"https://hooks.example/other"), ..intent.clone() },
///     Intent {
///         target: Target { resource: "webhook/account-419".into(), ..intent.target.clone() },
///         ..intent.clone()
///     },
///     Intent { expected_version: Some(approved.next()), ..intent.clone() },
///     Intent { approval_id: "approval-553".into(), ..intent.clone() },
///     Intent { policy_version: "policy-2026-09-06.5".into(), ..intent.clone() },
/// ] {
///     assert_ne!(changed.seal()?.hash(), hash);
/// }
/// assert_eq!(intent.seal()?.hash(), hash);
/// # Ok::<(), holdover_events::intent::IntentError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Intent {
    /// The requesting run.
    pub run_id: RunId,
    /// The requesting step of that run.
    pub step_id: StepId,
    /// The identity on whose behalf the effect is performed.
    pub principal: String,
    /// The resource to change.
    pub target: Target,
    /// The action to perform (`update_destination`).
    pub method: String,
    /// The hash of the data to write.
    pub payload_hash: PayloadHash,
    /// The state that was approved for replacement. `None` for an effect that depends on
    /// no earlier state, such as issuing an invoice; that is written as `null` and cannot
    /// be left out.
    pub expected_version: Option<ResourceVersion>,
    /// The approval for exactly this effect.
    pub approval_id: ApprovalId,
    /// The version of the policy that allowed it (`policy-2026-09-06.4`).
    pub policy_version: String,
}

impl Intent {
    /// Returns a different intent for the same run and step, with a changed action, target, payload
    /// and authorization.
    #[must_use]
    pub fn amended(&self) -> Self {
        let Self { target, expected_version, policy_version, .. } = self;
        Self {
            target: Target { resource: format!("{}/other", target.resource), ..target.clone() },
            payload_hash: PayloadHash::of(b"another payload"),
            expected_version: Some(expected_version.unwrap_or_default().next()),
            approval_id: "another approval".into(),
            policy_version: format!("{policy_version}, amended"),
            ..self.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::PayloadHash;

    #[test]
    fn the_constant_matches_the_hash_of_an_empty_payload() {
        assert_eq!(PayloadHash::NOTHING, PayloadHash::of(&[]));
    }
}
