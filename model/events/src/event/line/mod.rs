//! An event as flat names and values: as a log has it, whoever wrote it.
//!
//! Production code tells of the same facts as the roles do, with the logging that it has, and a log knows texts,
//! numbers and flags only. So each event has one flat form here. What is read leniently is the spelling: a number may
//! come as a text, a version with or without its incarnation. What an event is about has to be there; what only some
//! invariants ask for may be missing, and then [`Read::lacks`] says what cannot be judged.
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
//! assert_eq!(error.to_string(), "takeover-complete lacks `worker`: expected a text that is not empty");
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

/// The version of this form: it changes when a line of an older one could be read wrongly.
pub const VERSION: u64 = 1;

macro_rules! fields {
    ($($(#[doc = $meaning:literal])* $name:ident = $label:literal,)*) => {
        /// What can stand in a line.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum Field {
            $($(#[doc = $meaning])* $name,)*
        }

        impl Field {
            /// Every field.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            /// The names of all fields in logs, in the order of [`ALL`](Self::ALL).
            pub const NAMES: &'static [&'static str] = &[$($label),*];

            /// Its name in logs.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => $label,)* }
            }

            /// What stands in it.
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$name => concat!($($meaning),*).trim_ascii(),)* }
            }
        }
    };
}

fields! {
    /// The version of the form in which the line is written; without it, the newest.
    Holdover = "holdover",
    /// The kind of the event.
    Event = "event",
    /// Who says so: a host, a process, a pod.
    Host = "host",
    /// Which of the lines of its host it is: higher than that of every line before, also after a restart.
    Number = "number",
    /// The place in one order of all lines of all hosts, if somebody knows one: the offset in a shared log, the
    /// sequence of a database.
    Order = "order",
    /// When, in nanoseconds since 1970 by the clock of its host. For people: no verdict rests on it.
    AtNs = "at_ns",
    /// The place in the code that says so.
    Source = "source",
    /// What is mutated.
    Resource = "resource",
    /// Who acts, or who holds the lease.
    Worker = "worker",
    /// Under which epoch.
    Epoch = "epoch",
    /// The operation.
    OperationId = "operation_id",
    /// The hash of the intent: `sha256:` and 64 hexadecimal digits.
    IntentHash = "intent_hash",
    /// The how-manieth try it is, from 1.
    AttemptId = "attempt_id",
    /// The run of the agent.
    RunId = "run_id",
    /// The call of the agent.
    CallId = "call_id",
    /// The consent.
    ApprovalId = "approval_id",
    /// How a request ended: `committed`, `failed` or `blocked`.
    Outcome = "outcome",
    /// When a lease ends, in nanoseconds since 1970 by the authority's clock.
    ExpiresAtNs = "expires_at_ns",
    /// When a lease was granted, by the same clock.
    GrantedAtNs = "granted_at_ns",
    /// Why a lease is over: `expired`, `revoked`, `released` or `taken-over`.
    Cause = "cause",
    /// About whose lease the request was that ended one.
    AskedForWorker = "asked_for_worker",
    /// About which epoch it was.
    AskedForEpoch = "asked_for_epoch",
    /// The end of the term that the authority's clock has shown.
    LapsedAtNs = "lapsed_at_ns",
    /// The epochs below this one are void.
    BelowEpoch = "below_epoch",
    /// Which epoch a fence admits, if that is not the highest that it has been told of.
    AdmitsEpoch = "admits_epoch",
    /// The status in which an operation was: `prepared`, `dispatched`, `committed`, `failed_before_effect`, `unknown`,
    /// `never_sent` or `blocked`.
    From = "from",
    /// The status in which it is, one of the same.
    To = "to",
    /// The intent that an operation id named first.
    FirstIntentHash = "first_intent_hash",
    /// What that would have changed.
    FirstResource = "first_resource",
    /// Whether a collision keeps the operation from being dispatched.
    DispatchBlocked = "dispatch_blocked",
    /// The state that an effect replaced.
    VersionBefore = "version_before",
    /// The state that it made.
    VersionAfter = "version_after",
    /// The state that it was to replace, if it named one.
    Expected = "expected",
    /// The hash of what was written.
    PayloadHash = "payload_hash",
    /// The state of a resource: a number, or with its incarnation a text such as `v1.4`. So with every other state.
    Version = "version",
    /// Why a mutation was refused: `stale-epoch`, `unknown-epoch`, `other-worker`, `sealed`, `version-conflict`,
    /// `identity-collision`, `attempt-closed` or `misconfigured`.
    Reason = "reason",
    /// A payload, which has no business in a log: there to be found.
    Payload = "payload",
    /// The try that was answered from a stored receipt.
    RepeatedAttemptId = "repeated_attempt_id",
    /// Whether there is an effect.
    Committed = "committed",
    /// The operation that a receipt names, and so with the other fields that begin like this.
    ReceiptOperationId = "receipt_operation_id",
    /// The intent that it names.
    ReceiptIntentHash = "receipt_intent_hash",
    /// The try that had the effect.
    ReceiptAttemptId = "receipt_attempt_id",
    /// What was changed.
    ReceiptResource = "receipt_resource",
    /// Who changed it.
    ReceiptWorker = "receipt_worker",
    /// Under which epoch.
    ReceiptEpoch = "receipt_epoch",
    /// The state that was replaced.
    ReceiptVersionBefore = "receipt_version_before",
    /// The state that was made.
    ReceiptVersionAfter = "receipt_version_after",
    /// The hash of what was written.
    ReceiptPayloadHash = "receipt_payload_hash",
}

/// What stands in a field.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Value<'a> {
    /// A text.
    Text(Cow<'a, str>),
    /// A number that is not negative.
    Number(u64),
    /// Yes or no.
    Flag(bool),
    /// What no field of an event is: a list, an object, a fraction.
    Other,
}

/// The fields of one line, in its order. What is not one of an event is left out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fields<'a> {
    all: Vec<(Field, Value<'a>)>,
    /// A bit for each field that is there, because most that are asked for are not.
    there: u64,
    /// Where each of those is found first, or from where on.
    places: [u8; Field::ALL.len()],
}

/// An event that was read, and what it does not say.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Read {
    /// The event; where a field is missing, it says nothing in particular.
    pub event: Event,
    /// Fields that are missing although invariants ask for them: each invariant says on which it rests.
    pub lacks: Vec<Field>,
}

/// What is wrong with a line.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum LineError {
    /// It does not say what has happened.
    #[error("no event: expected `event` with one of {}", names())]
    NoEvent,
    /// Nothing of the vocabulary is called so.
    #[error("no event is called `{name}`: expected one of {}", names())]
    UnknownEvent {
        /// What it is called.
        name: String,
    },
    /// It was written by a newer version.
    #[error("version {0} of the format is not known: expected {VERSION}")]
    UnknownVersion(String),
    /// Something is missing without which the event is about nothing.
    #[error("{event} lacks `{}`: expected {expected}", field.as_str())]
    Lacks {
        /// The event.
        event: EventKind,
        /// What it lacks.
        field: Field,
        /// What would be accepted.
        expected: String,
    },
    /// A field has a value that it cannot have. The value is not repeated: it may be a secret.
    #[error("`{}` of {event} cannot be read: expected {expected}", field.as_str())]
    Malformed {
        /// The event.
        event: EventKind,
        /// The field.
        field: Field,
        /// What would be accepted.
        expected: String,
    },
    /// A field stands there twice, with different values.
    #[error("`{}` of {event} stands there twice", field.as_str())]
    Twice {
        /// The event.
        event: EventKind,
        /// The field.
        field: Field,
    },
}

/// All names of events.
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
        Self::with_capacity(0)
    }
}

impl<'a> Fields<'a> {
    fn with_capacity(count: usize) -> Self {
        Self { all: Vec::with_capacity(count), there: 0, places: [0; Field::ALL.len()] }
    }

    /// Adds a field.
    pub fn set(&mut self, field: Field, value: impl Into<Value<'a>>) {
        if self.there & field.bit() == 0 {
            self.there |= field.bit();
            self.places[field as usize] = u8::try_from(self.all.len()).unwrap_or(u8::MAX);
        }
        self.all.push((field, value.into()));
    }

    /// What stands in a field.
    pub fn get(&self, field: Field) -> Option<&Value<'a>> {
        if self.there & field.bit() == 0 {
            return None;
        }
        let begin = usize::from(self.places[field as usize]);
        self.all[begin..].iter().find(|(name, _)| *name == field).map(|(_, value)| value)
    }

    /// All fields, in the order of the line.
    pub fn iter(&self) -> impl Iterator<Item = (Field, &Value<'a>)> {
        self.all.iter().map(|(field, value)| (*field, value))
    }
}

impl Value<'_> {
    /// The number that this is, also if it is written as a text.
    pub fn number(&self) -> Option<u64> {
        match self {
            Self::Number(number) => Some(*number),
            Self::Text(text) => text.parse().ok(),
            Self::Flag(_) | Self::Other => None,
        }
    }

    /// `v1.4` is the fourth state of the first incarnation; a bare number is a state of the only one.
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
