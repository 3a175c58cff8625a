//! The result of a row.

use serde::Serialize;

/// The result of a row.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// Every run that exercised the row produced the evidence.
    Pass,
    /// At least one run exercised the row without producing the evidence.
    Fail,
    /// No run exercised the row.
    NotExercised,
}

impl Status {
    /// The name in tables and reports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Fail => "fail",
            Self::NotExercised => "not-exercised",
        }
    }
}
