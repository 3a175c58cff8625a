//! Canonical bytes and the hash over them.

use std::fmt;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};
use sha2::{Digest, Sha256};

use super::digest::digest_type;
use super::error::LARGEST_EXACT;
use super::{Intent, IntentError, PayloadHash, Target};
use crate::identity::{ApprovalId, RunId, StepId};
use crate::resource::{Incarnation, ResourceVersion, Version};

/// The domain separator, which also versions the record's format.
const DOMAIN: &[u8] = b"holdover/intent/v1\0";

digest_type! {
    /// SHA-256 of an intent's canonical bytes. Requests with equal hashes have the same intent.
    IntentHash
}

/// An immutable intent with its canonical bytes and hash.
///
/// Equality compares the canonical bytes. Only the record is serialized; the receiver recomputes
/// the bytes and the hash.
///
/// A retry is the same intent regardless of how its JSON is formatted:
///
/// ```
/// use holdover_events::intent::Intent;
///
/// let first = Intent::from_json(
///     r#"{
///         "run_id": "cc-9021", "step_id": "rotate-webhook", "principal": "claude-code-release",
///         "target": {
///             "system": "payments", "environment": "production", "resource": "webhook/account-418"
///         },
///         "method": "update_destination",
///         "payload_hash": "sha256:71bf000000000000000000000000000000000000000000000000000000000000",
///         "expected_version": {"incarnation": 1, "version": 27},
///         "approval_id": "approval-552", "policy_version": "policy-2026-09-06.4"
///     }"#,
/// )?
/// .seal()?;
/// let canonical = std::str::from_utf8(first.canonical_bytes())?;
/// assert!(canonical.starts_with(r#"{"approval_id":"approval-552","expected_version":{"#));
///
/// let retry = Intent::from_json(canonical)?.seal()?;
/// assert_eq!(retry, first);
/// assert_eq!(retry.hash(), first.hash());
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Deserialize)]
#[serde(try_from = "Intent")]
pub struct SealedIntent {
    record: Arc<Intent>,
    bytes: Arc<[u8]>,
    hash: IntentHash,
}

impl SealedIntent {
    /// Returns the record.
    pub fn record(&self) -> &Intent {
        &self.record
    }

    /// Creates a placeholder for an intent known only by its hash. Placeholders with equal hashes
    /// are equal; others differ in every field.
    #[doc(hidden)]
    pub fn known_by(hash: IntentHash) -> Self {
        let name = hash.to_string();
        let record = Intent {
            run_id: name.as_str().into(),
            step_id: name.as_str().into(),
            principal: name.clone(),
            target: Target {
                system: name.clone(),
                environment: String::new(),
                resource: String::new(),
            },
            method: name.clone(),
            payload_hash: PayloadHash::standing_for(*hash.as_bytes()),
            expected_version: None,
            approval_id: name.as_str().into(),
            policy_version: name,
        };
        Self { record: Arc::new(record), bytes: hash.as_bytes().as_slice().into(), hash }
    }

    /// Returns the canonical bytes, without the domain prefix.
    pub fn canonical_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the hash of the domain prefix and the canonical bytes.
    pub fn hash(&self) -> IntentHash {
        self.hash
    }
}

impl Intent {
    /// Computes the canonical bytes and their hash.
    ///
    /// # Errors
    ///
    /// Returns an error if the hash or resource name would be ambiguous: a number exceeds 2^53-1,
    /// or the system or environment contains a slash.
    pub fn seal(self) -> Result<SealedIntent, IntentError> {
        if let Some(state) = self.expected_version {
            check_exact("expected_version.incarnation", state.incarnation.0)?;
            check_exact("expected_version.version", state.version.0)?;
        }
        check_no_slash("target.system", &self.target.system)?;
        check_no_slash("target.environment", &self.target.environment)?;
        let bytes = serde_json::to_vec(&Canonical::from(&self))?;
        let hash =
            IntentHash(Sha256::new().chain_update(DOMAIN).chain_update(&bytes).finalize().into());
        Ok(SealedIntent { record: Arc::new(self), bytes: bytes.into(), hash })
    }
}

/// An intent with its fields sorted by name. For strings and exact integers, `serde_json` then
/// writes canonical JSON in one pass, which matters because every hop seals the intent again.
#[derive(Serialize)]
struct Canonical<'a> {
    approval_id: &'a ApprovalId,
    expected_version: Option<CanonicalVersion>,
    method: &'a str,
    payload_hash: PayloadHash,
    policy_version: &'a str,
    principal: &'a str,
    run_id: &'a RunId,
    step_id: &'a StepId,
    target: CanonicalTarget<'a>,
}

#[derive(Serialize)]
struct CanonicalVersion {
    incarnation: Incarnation,
    version: Version,
}

#[derive(Serialize)]
struct CanonicalTarget<'a> {
    environment: &'a str,
    resource: &'a str,
    system: &'a str,
}

impl<'a> From<&'a Intent> for Canonical<'a> {
    fn from(intent: &'a Intent) -> Self {
        // Destructured so that a new field is a compile error.
        let Intent {
            run_id,
            step_id,
            principal,
            target: Target { system, environment, resource },
            method,
            payload_hash,
            expected_version,
            approval_id,
            policy_version,
        } = intent;
        Self {
            approval_id,
            expected_version: expected_version.map(|ResourceVersion { incarnation, version }| {
                CanonicalVersion { incarnation, version }
            }),
            method,
            payload_hash: *payload_hash,
            policy_version,
            principal,
            run_id,
            step_id,
            target: CanonicalTarget { environment, resource, system },
        }
    }
}

fn check_exact(field: &'static str, value: u64) -> Result<(), IntentError> {
    if value > LARGEST_EXACT { Err(IntentError::Inexact { field, value }) } else { Ok(()) }
}

/// [`Target::resource_id`](super::Target::resource_id) joins the parts with slashes.
fn check_no_slash(field: &'static str, value: &str) -> Result<(), IntentError> {
    if value.contains('/') {
        return Err(IntentError::Slash { field, value: value.to_owned() });
    }
    Ok(())
}

/// Only the record is serialized.
impl Serialize for SealedIntent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.record.serialize(serializer)
    }
}

impl TryFrom<Intent> for SealedIntent {
    type Error = IntentError;

    fn try_from(record: Intent) -> Result<Self, IntentError> {
        record.seal()
    }
}

impl From<SealedIntent> for Intent {
    fn from(sealed: SealedIntent) -> Self {
        Arc::unwrap_or_clone(sealed.record)
    }
}

impl PartialEq for SealedIntent {
    fn eq(&self, other: &Self) -> bool {
        self.hash == other.hash && self.bytes == other.bytes
    }
}

impl Eq for SealedIntent {}

impl PartialOrd for SealedIntent {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for SealedIntent {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.bytes.cmp(&other.bytes)
    }
}

impl std::hash::Hash for SealedIntent {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.hash.hash(state);
    }
}

impl fmt::Debug for SealedIntent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{} {:?}", self.record.run_id, self.record.step_id, self.hash)
    }
}
