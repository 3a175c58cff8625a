//! The flat form of events in logs: names with strings, numbers and booleans.
//!
//! A number may be written as a string, and a version with or without its incarnation. Fields that
//! identify an event are required. Fields that only some invariants need may be missing, and are
//! then listed in [`Read::lacks`].
//!
//! ```
//! use holdover_events::event::line::{Field, Fields};
//! use holdover_events::event::{Event, EventKind};
//!
//! let line = r#"{"event": "takeover-complete", "resource": "routes", "worker": "B", "epoch": 42, "span": "x"}"#;
//! let fields: Fields<'_> = serde_json::from_str(line)?;
//! let Event::TakeoverComplete { holder, .. } = fields.read()?.event else { panic!("another event") };
//! assert_eq!(holder.to_string(), "B at epoch 42");
//!
//! let mut fields = Fields::default();
//! fields.set(Field::Event, "takeover-complete");
//! fields.set(Field::Resource, "routes");
//! let error = fields.read().unwrap_err();
//! assert_eq!(error.to_string(), "takeover-complete lacks `worker`: expected a non-empty string");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod data;
mod name;
mod quick;
mod read;
mod write;

use std::borrow::Cow;

use thiserror::Error;

use super::{Event, EventKind};
use crate::resource::{Incarnation, ResourceVersion, Version};

/// The format version. It changes if a line in an older format could be misread.
pub const VERSION: u64 = 1;

macro_rules! fields {
    ($($(#[doc = $meaning:literal])* $name:ident = $label:literal,)*) => {
        /// A field of a log line.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Field {
            $($(#[doc = $meaning])* $name,)*
        }

        impl Field {
            /// Every field.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            /// The names of all fields in logs, in the order of [`ALL`](Self::ALL).
            pub const NAMES: &'static [&'static str] = &[$($label),*];

            /// Returns the field's name in logs.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => $label,)* }
            }

            /// Returns a description of the field.
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$name => concat!($($meaning),*).trim_ascii(),)* }
            }
        }
    };
}

fields! {
    /// The format version. Defaults to the latest.
    Holdover = "holdover",
    /// The kind of the event.
    Event = "event",
    /// The host, process or pod that logged the line.
    Host = "host",
    /// The host's sequence number. It increases with every line, including across restarts.
    Number = "number",
    /// The position in a total order across hosts, such as a shared log offset or a database
    /// sequence.
    Order = "order",
    /// The host's Unix time in nanoseconds.
    AtNs = "at_ns",
    /// The source location of the logging call.
    Source = "source",
    /// The resource being changed.
    Resource = "resource",
    /// The acting worker or lease holder.
    Worker = "worker",
    /// The fencing token.
    Epoch = "epoch",
    /// The operation.
    OperationId = "operation_id",
    /// The hash of the intent: `sha256:` and 64 hexadecimal digits.
    IntentHash = "intent_hash",
    /// The attempt number, counted from 1.
    AttemptId = "attempt_id",
    /// The run of the agent.
    RunId = "run_id",
    /// The call of the agent.
    CallId = "call_id",
    /// The approval.
    ApprovalId = "approval_id",
    /// The outcome of a request: `committed`, `failed` or `blocked`.
    Outcome = "outcome",
    /// The lease's expiry in Unix nanoseconds, by the authority's clock.
    ExpiresAtNs = "expires_at_ns",
    /// The time of the grant, by the same clock.
    GrantedAtNs = "granted_at_ns",
    /// The reason why a lease ended: `expired`, `revoked`, `released` or `taken-over`.
    Cause = "cause",
    /// The worker named in the request that ended a lease.
    AskedForWorker = "asked_for_worker",
    /// The epoch named in that request.
    AskedForEpoch = "asked_for_epoch",
    /// The expiry time that the authority's clock was seen to reach.
    LapsedAtNs = "lapsed_at_ns",
    /// The epochs below this one are void.
    BelowEpoch = "below_epoch",
    /// The epoch that a fence admits, if it is not the highest known epoch.
    AdmitsEpoch = "admits_epoch",
    /// The previous status: `prepared`, `dispatched`, `committed`, `failed_before_effect`,
    /// `unknown`, `never_sent` or `blocked`.
    From = "from",
    /// The new status, with the same values.
    To = "to",
    /// The intent that an operation id named first.
    FirstIntentHash = "first_intent_hash",
    /// The resource of that first intent.
    FirstResource = "first_resource",
    /// Whether a collision keeps the operation from being dispatched.
    DispatchBlocked = "dispatch_blocked",
    /// The version that an effect replaced.
    VersionBefore = "version_before",
    /// The version that an effect produced.
    VersionAfter = "version_after",
    /// The version that a conditional write expected.
    Expected = "expected",
    /// The hash of the payload.
    PayloadHash = "payload_hash",
    /// The version of a resource. Every version is a number, or a string with the incarnation, such
    /// as `v1.4`.
    Version = "version",
    /// The reason for a rejection: `stale-epoch`, `unknown-epoch`, `other-worker`, `sealed`,
    /// `version-conflict`, `identity-collision`, `attempt-closed` or `misconfigured`.
    Reason = "reason",
    /// A leaked payload. It is only read to report the leak.
    Payload = "payload",
    /// The attempt that was answered from a stored receipt.
    RepeatedAttemptId = "repeated_attempt_id",
    /// Whether there is an effect.
    Committed = "committed",
    /// The operation in the receipt that completed an operation.
    ReceiptOperationId = "receipt_operation_id",
    /// The intent in that receipt.
    ReceiptIntentHash = "receipt_intent_hash",
    /// The attempt in that receipt.
    ReceiptAttemptId = "receipt_attempt_id",
    /// The resource in that receipt.
    ReceiptResource = "receipt_resource",
    /// The worker in that receipt.
    ReceiptWorker = "receipt_worker",
    /// The epoch in that receipt.
    ReceiptEpoch = "receipt_epoch",
    /// The replaced version in that receipt.
    ReceiptVersionBefore = "receipt_version_before",
    /// The produced version in that receipt.
    ReceiptVersionAfter = "receipt_version_after",
    /// The payload hash in that receipt.
    ReceiptPayloadHash = "receipt_payload_hash",
}

/// The value of a field.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value<'a> {
    /// A string.
    Text(Cow<'a, str>),
    /// A number that is not negative.
    Number(u64),
    /// A boolean.
    Flag(bool),
    /// A value that no field accepts, such as a list or an object.
    Other,
}

/// The built-in fields of one line, in their original order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fields<'a> {
    all: Vec<(Field, Value<'a>)>,
    /// A bit for each present field, because most lookups miss.
    there: u64,
    /// The index at which the search for each field starts.
    places: [u8; Field::ALL.len()],
}

/// A parsed event and its missing fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Read {
    /// The event, with placeholders for missing fields.
    pub event: Event,
    /// The missing fields that some invariants need.
    pub lacks: Vec<Field>,
}

/// The reason why a line is not a valid event.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum LineError {
    /// The line names no event.
    #[error("no event: expected `event` with one of {}", names())]
    NoEvent,
    /// The event name is unknown.
    #[error("unknown event `{name}`: expected one of {}", names())]
    UnknownEvent {
        /// The name.
        name: String,
    },
    /// It was written by a newer version.
    #[error("unsupported format version {0}: expected {VERSION}")]
    UnknownVersion(String),
    /// A required field is missing.
    #[error("{event} lacks `{}`: expected {expected}", field.as_str())]
    Lacks {
        /// The event.
        event: EventKind,
        /// The field.
        field: Field,
        /// The accepted values.
        expected: String,
    },
    /// A field has an invalid value. The value is not quoted, because it may be a secret.
    #[error("`{}` of {event} cannot be read: expected {expected}", field.as_str())]
    Malformed {
        /// The event.
        event: EventKind,
        /// The field.
        field: Field,
        /// The accepted values.
        expected: String,
    },
    /// A field appears twice with different values.
    #[error("`{}` of {event} appears twice with different values", field.as_str())]
    Twice {
        /// The event.
        event: EventKind,
        /// The field.
        field: Field,
    },
}

/// The list of event names for error messages.
fn names() -> String {
    EventKind::ALL.iter().map(|kind| format!("`{kind}`")).collect::<Vec<_>>().join(", ")
}

impl Field {
    fn bit(self) -> u64 {
        const { assert!(Self::ALL.len() <= 64, "each field has a bit") };
        1 << self as u8
    }
}

impl Default for Fields<'_> {
    fn default() -> Self {
        Self::with_capacity(16)
    }
}

impl<'a> Fields<'a> {
    fn with_capacity(count: usize) -> Self {
        Self { all: Vec::with_capacity(count), there: 0, places: [0; Field::ALL.len()] }
    }

    /// Adds a field.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "an audit calls this for every field of every line")]
    pub fn set(&mut self, field: Field, value: impl Into<Value<'a>>) {
        if self.there & field.bit() == 0 {
            self.there |= field.bit();
            self.places[field as usize] = u8::try_from(self.all.len()).unwrap_or(u8::MAX);
        }
        // Built in place: `push` copies the entry from the stack, which stalls on store forwarding.
        self.all.extend(std::iter::once(value).map(|value| (field, value.into())));
    }

    /// Returns the first value of a field.
    pub fn get(&self, field: Field) -> Option<&Value<'a>> {
        if self.there & field.bit() == 0 {
            return None;
        }
        let begin = usize::from(self.places[field as usize]);
        self.all[begin..].iter().find(|(name, _)| *name == field).map(|(_, value)| value)
    }

    /// Returns all fields in their original order.
    pub fn iter(&self) -> impl Iterator<Item = (Field, &Value<'a>)> {
        self.all.iter().map(|(field, value)| (*field, value))
    }
}

impl Value<'_> {
    /// Returns the number, even if it is written as a string.
    pub fn number(&self) -> Option<u64> {
        match self {
            Self::Number(number) => Some(*number),
            Self::Text(text) => text.parse().ok(),
            Self::Flag(_) | Self::Other => None,
        }
    }

    /// Parses `v<incarnation>.<version>`, or a bare version of the default incarnation.
    pub(super) fn version(&self) -> Option<ResourceVersion> {
        if let Some(version) = self.number() {
            return Some(ResourceVersion { version: Version(version), ..Default::default() });
        }
        let Self::Text(text) = self else { return None };
        let (incarnation, version) = text.strip_prefix('v').unwrap_or(text).split_once('.')?;
        Some(ResourceVersion {
            incarnation: Incarnation(incarnation.parse().ok()?),
            version: Version(version.parse().ok()?),
        })
    }
}
