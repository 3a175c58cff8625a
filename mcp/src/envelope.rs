//! The operation envelope, carried in a request's `_meta`.
//!
//! The client writes the envelope, every hop forwards it, and the server reads it from the request
//! context. The request id cannot identify an operation, because it can be reused once it has been
//! answered. Each key is [`PREFIX`] followed by the field's name in logs.
//!
//! ```
//! use holdover_mcp::envelope::{Carried, Envelope, OPERATION_ID};
//! use holdover_model::identity::AttemptId;
//! use holdover_model::intent::IntentHash;
//! use rmcp::model::{CallToolRequestParams, RequestParamsMeta};
//!
//! let envelope = Envelope {
//!     operation_id: "op_019930f2".into(),
//!     intent_hash: IntentHash::from_text(&format!("sha256:{}", "09c4".repeat(16))).unwrap(),
//!     attempt_id: AttemptId(2),
//!     run_id: "cc-9021".into(),
//!     call_id: "call-44".into(),
//!     approval_id: "approval-552".into(),
//! };
//! let mut request = CallToolRequestParams::new("rotate_webhook");
//! envelope.write(request.meta_or_default());
//! assert_eq!(request.meta_or_default()[OPERATION_ID], "op_019930f2");
//!
//! // On the server, with the `meta` of the request's context:
//! assert_eq!(Envelope::read(request.meta_or_default()), Ok(envelope));
//!
//! request.meta_or_default().remove(OPERATION_ID);
//! let error = Envelope::read(request.meta_or_default()).unwrap_err();
//! assert_eq!(error.to_string(), "`_meta` lacks `dev.holdover/operation_id`: expected a non-empty string");
//! ```

pub use holdover_model::envelope::Envelope;
use holdover_model::identity::{ApprovalId, AttemptId, CallId, RunId};
use holdover_model::intent::IntentHash;
use rmcp::ErrorData;
use rmcp::model::MetaObject;
use serde_json::{Value, json};
use thiserror::Error;

/// The prefix of every envelope key.
pub const PREFIX: &str = "dev.holdover/";
/// The key of the operation id that the ledger assigned.
pub const OPERATION_ID: &str = "dev.holdover/operation_id";
/// The key of the intent's hash: `sha256:` and 64 hexadecimal digits.
pub const INTENT_HASH: &str = "dev.holdover/intent_hash";
/// The key of the attempt's number.
pub const ATTEMPT_ID: &str = "dev.holdover/attempt_id";
/// The key of the optional run id.
pub const RUN_ID: &str = "dev.holdover/run_id";
/// The key of the optional tool call id.
pub const CALL_ID: &str = "dev.holdover/call_id";
/// The key of the optional approval id.
pub const APPROVAL_ID: &str = "dev.holdover/approval_id";

/// The part of an envelope that an agent knows before the ledger assigns an operation id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Origin {
    /// The intent.
    pub intent_hash: IntentHash,
    /// The requesting run.
    pub run_id: RunId,
    /// The requesting tool call.
    pub call_id: CallId,
    /// The approval that authorizes the effect.
    pub approval_id: ApprovalId,
}

/// A value that can be carried in `_meta`.
pub trait Carried: Sized {
    /// Writes this value into `meta`, preserving other keys.
    fn write(&self, meta: &mut MetaObject);

    /// Reads a value from `meta`. In an rmcp server, pass `RequestContext::meta`; the `_meta` in
    /// the parameters is empty.
    ///
    /// # Errors
    ///
    /// Returns an error if a required key is missing or a value is invalid.
    fn read(meta: &MetaObject) -> Result<Self, EnvelopeError>;
}

/// An error reading an envelope.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum EnvelopeError {
    /// A required key is missing, possibly because a gateway dropped it.
    #[error("`_meta` lacks `{key}`: expected {expected}")]
    Missing {
        /// The key.
        key: &'static str,
        /// The expected form of the value.
        expected: &'static str,
    },
    /// A value is invalid. The error omits the value, which may be a secret.
    #[error("`{key}` in `_meta` cannot be read: expected {expected}")]
    Malformed {
        /// The key.
        key: &'static str,
        /// The expected form of the value.
        expected: &'static str,
    },
}

impl From<EnvelopeError> for ErrorData {
    /// Converts to an invalid-parameters error, which tells the client that nothing was executed.
    fn from(error: EnvelopeError) -> Self {
        let (EnvelopeError::Missing { key, .. } | EnvelopeError::Malformed { key, .. }) = error;
        Self::invalid_params(error.to_string(), Some(json!({ "key": key })))
    }
}

impl Carried for Origin {
    fn write(&self, meta: &mut MetaObject) {
        meta.insert(INTENT_HASH.into(), self.intent_hash.to_string().into());
        let names = [
            (RUN_ID, self.run_id.as_str()),
            (CALL_ID, self.call_id.as_str()),
            (APPROVAL_ID, self.approval_id.as_str()),
        ];
        for (key, name) in names.into_iter().filter(|(_, name)| !name.is_empty()) {
            meta.insert(key.into(), name.into());
        }
    }

    fn read(meta: &MetaObject) -> Result<Self, EnvelopeError> {
        const HASH: &str = "`sha256:` and 64 lower-case hexadecimal digits";
        Ok(Self {
            intent_hash: needed(meta, INTENT_HASH, HASH, |value| {
                IntentHash::from_text(value.as_str()?)
            })?,
            run_id: RunId::new(name(meta, RUN_ID)?),
            call_id: CallId::new(name(meta, CALL_ID)?),
            approval_id: ApprovalId::new(name(meta, APPROVAL_ID)?),
        })
    }
}

impl Carried for Envelope {
    fn write(&self, meta: &mut MetaObject) {
        meta.insert(OPERATION_ID.into(), self.operation_id.as_str().into());
        meta.insert(ATTEMPT_ID.into(), self.attempt_id.0.into());
        let Self { intent_hash, run_id, call_id, approval_id, .. } = self.clone();
        Origin { intent_hash, run_id, call_id, approval_id }.write(meta);
    }

    fn read(meta: &MetaObject) -> Result<Self, EnvelopeError> {
        let operation_id = needed(meta, OPERATION_ID, "a non-empty string", |value| {
            value.as_str().filter(|id| !id.is_empty())
        })?;
        let attempt_id = needed(meta, ATTEMPT_ID, "a number below 2^32", |value| {
            let number = value.as_u64().or_else(|| value.as_str()?.parse().ok());
            number.and_then(|number| u32::try_from(number).ok())
        })?;
        let Origin { intent_hash, run_id, call_id, approval_id } = Origin::read(meta)?;
        Ok(Self {
            operation_id: operation_id.into(),
            intent_hash,
            attempt_id: AttemptId(attempt_id),
            run_id,
            call_id,
            approval_id,
        })
    }
}

/// Removes all envelope keys, as a hop does that drops unknown metadata.
pub fn drop_from(meta: &mut MetaObject) {
    meta.retain(|key, _| !key.starts_with(PREFIX));
}

fn needed<'a, T>(
    meta: &'a MetaObject,
    key: &'static str,
    expected: &'static str,
    read: impl FnOnce(&'a Value) -> Option<T>,
) -> Result<T, EnvelopeError> {
    let value = meta.get(key).ok_or(EnvelopeError::Missing { key, expected })?;
    read(value).ok_or(EnvelopeError::Malformed { key, expected })
}

/// Reads an optional string, which defaults to empty.
fn name<'a>(meta: &'a MetaObject, key: &'static str) -> Result<&'a str, EnvelopeError> {
    let expected = "a string";
    meta.get(key).map_or(Some(""), Value::as_str).ok_or(EnvelopeError::Malformed { key, expected })
}
