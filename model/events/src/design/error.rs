//! The error type for designs.

/// An error loading a design or looking up a setting.
#[derive(Debug, thiserror::Error)]
pub enum DesignError {
    /// No built-in design has this name.
    #[error("unknown design {name:?}; built-in designs: {known}")]
    UnknownName {
        /// The requested name.
        name: String,
        /// The names of the built-in designs.
        known: String,
    },
    /// The text is not a design.
    #[error("{file}:{line}: {problem}")]
    Malformed {
        /// The file name.
        file: String,
        /// The line of the error, starting at 1.
        line: usize,
        /// The problem and the accepted values.
        problem: String,
    },
    /// The setting name is unknown or ambiguous.
    #[error("{problem}")]
    UnknownSetting {
        /// The problem and the accepted values.
        problem: String,
    },
}
