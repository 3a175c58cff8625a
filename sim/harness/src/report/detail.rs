//! The length of a summary.

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    /// The results, and all that was not checked.
    Brief,
    /// Also the statistics, and what was compared.
    Full,
}
