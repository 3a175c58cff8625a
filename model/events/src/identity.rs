//! Identifiers in events.
//!
//! Each kind has its own type, so that an operation id cannot be confused with a run id. Ids of up
//! to 23 bytes are stored inline, and cloning a longer one copies a pointer.

use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

macro_rules! names {
    ($($(#[$meta:meta])* $name:ident)*) => {$(
        $(#[$meta])*
        #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(SmolStr);

        impl $name {
            /// Creates an id from its text in logs and requests.
            pub fn new(name: impl AsRef<str>) -> Self {
                Self(SmolStr::new(name))
            }

            /// Returns the id's text.
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&self.0)
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(&self.0)
            }
        }

        impl From<&str> for $name {
            fn from(name: &str) -> Self {
                Self::new(name)
            }
        }
    )*};
}

names! {
    /// A process that performs operations. It can pause, crash or be replaced.
    WorkerId
    /// A client that requests operations and awaits their results.
    AgentId
    /// The identity the ledger gave to one intent; stable across attempts.
    OperationId
    /// One run of an agent, from which all its requests come (`cc-9021`).
    RunId
    /// One step of a run's plan (`rotate-webhook`).
    StepId
    /// One tool call; a repeated request for the same intent has a new one (`call-44`).
    CallId
    /// An approval of one effect by a person or policy (`approval-552`).
    ApprovalId
}

/// The number of one attempt to dispatch an operation. The ledger counts from 1.
///
/// Attempts are ordered, so a destination that reconciles one can close it and all earlier ones.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct AttemptId(pub u32);

impl AttemptId {
    /// Returns the next attempt number.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl fmt::Display for AttemptId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "attempt-{:02}", self.0)
    }
}
