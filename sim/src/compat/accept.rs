//! Earlier names for the built-in acceptance checklist.

use std::sync::LazyLock;

use holdover_harness::row::Row;
use holdover_reference::checklist::{CHECKLIST, FIXTURE, RACES, handover};

/// The rows of [`handover`].
pub static ROWS: LazyLock<Vec<Row>> = LazyLock::new(handover);

/// A section of the built-in checklist.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, serde::Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Section {
    /// The release checklist for worker takeover.
    Checklist,
    /// The races of operation identity.
    Race,
    /// The cases of write authorization.
    Fixture,
}

impl Section {
    /// All sections, in the order of the table.
    pub const ALL: [Self; 3] = [Self::Checklist, Self::Race, Self::Fixture];

    /// Returns the value of [`Row::section`] for this section's rows.
    pub fn title(self) -> &'static str {
        match self {
            Self::Checklist => CHECKLIST,
            Self::Race => RACES,
            Self::Fixture => FIXTURE,
        }
    }
}
