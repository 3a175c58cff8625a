//! Why a design could not be had.

/// Why a design could not be had.
#[derive(Debug, thiserror::Error)]
pub enum DesignError {
    /// No design of that name comes with this crate.
    #[error("there is no design named {name:?}; the named designs are: {known}")]
    UnknownName {
        /// The name that was asked for.
        name: String,
        /// The names there are.
        known: String,
    },
    /// The text is not a design.
    #[error("{file}:{line}: {problem}")]
    Malformed {
        /// Where the text came from.
        file: String,
        /// In which line it is wrong, counted from 1.
        line: usize,
        /// What is wrong, and what would be accepted.
        problem: String,
    },
    /// No setting of that name exists, or several do.
    #[error("{problem}")]
    UnknownSetting {
        /// What is wrong, and what would be accepted.
        problem: String,
    },
}
