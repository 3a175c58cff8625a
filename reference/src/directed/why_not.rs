//! Reasons why a counterexample was not reproduced.
//!
//! Directed plans cannot express everything the checker explores. A sweep's
//! [search](holdover_harness::search) covers misuse by other means.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

/// A feature of a counterexample that directed plans cannot express.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotInTheWorld {
    /// An agent reuses an approval, or presents one for another effect.
    BorrowedConsent,
    /// A worker claims an epoch that it was not given.
    InventedEpoch,
    /// There are more than two workers.
    ThirdWorker,
}

impl NotInTheWorld {
    /// Returns the reason as a sentence.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::BorrowedConsent => "plans derived from counterexamples cannot reuse an approval",
            Self::InventedEpoch => "plans derived from counterexamples cannot forge an epoch",
            Self::ThirdWorker => "the reference system has two workers",
        }
    }
}

impl fmt::Display for NotInTheWorld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// The reason that a counterexample was not reproduced.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NotShown {
    /// The checker found no violation.
    NoCounterexample,
    /// Directed plans cannot express the counterexample.
    NotInTheWorld(NotInTheWorld),
    /// No plan violated the invariant.
    NotFound {
        /// The number of plans run.
        tried: u64,
        /// Other rules that those plans violated.
        instead: BTreeSet<String>,
    },
}

impl fmt::Display for NotShown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoCounterexample => f.write_str("there is no counterexample to replay"),
            Self::NotInTheWorld(why_not) => why_not.fmt(f),
            Self::NotFound { tried, instead } => {
                write!(f, "none of the {tried} derived plans breaks this invariant")?;
                if !instead.is_empty() {
                    let instead: Vec<_> = instead.iter().map(String::as_str).collect();
                    write!(f, "; some break {}", instead.join(", "))?;
                }
                Ok(())
            }
        }
    }
}
