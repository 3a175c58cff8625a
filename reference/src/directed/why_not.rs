//! Why a counterexample is not shown in the world.
//!
//! The checker lets things happen that no plan which is made from its counterexamples has. The
//! [search](holdover_harness::search) has them by other means.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

/// Something that happens in the checker and not in the world.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NotInTheWorld {
    /// An agent shows a consent that was given for another effect, or twice.
    BorrowedConsent,
    /// A worker claims an epoch that it was not given.
    InventedEpoch,
    /// There are more than two workers.
    ThirdWorker,
}

impl NotInTheWorld {
    /// Why the world does not show it, in one sentence.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::BorrowedConsent => {
                "no plan that is made from a counterexample has an agent show the consent for another \
                 effect"
            }
            Self::InventedEpoch => {
                "no plan that is made from a counterexample has a worker make an epoch up"
            }
            Self::ThirdWorker => "the reference system has two workers",
        }
    }
}

impl fmt::Display for NotInTheWorld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// Why no plan shows in the world what the checker says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NotShown {
    /// The checker has found nothing.
    NoCounterexample,
    /// It has found something that needs what does not happen in the world.
    NotInTheWorld(NotInTheWorld),
    /// So many plans were tried, and none has broken the invariant.
    NotFound {
        /// How many.
        tried: u64,
        /// What some of them have shown instead.
        instead: BTreeSet<String>,
    },
}

impl fmt::Display for NotShown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoCounterexample => f.write_str("there is no counterexample to replay"),
            Self::NotInTheWorld(why_not) => why_not.fmt(f),
            Self::NotFound { tried, instead } => {
                write!(f, "none of the {tried} plans that it suggests breaks this invariant")?;
                if !instead.is_empty() {
                    let instead: Vec<_> = instead.iter().map(String::as_str).collect();
                    write!(f, "; some break {}", instead.join(", "))?;
                }
                Ok(())
            }
        }
    }
}
