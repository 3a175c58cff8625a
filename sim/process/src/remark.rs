//! Facts about a program that do not fail a run, but qualify the verdict of a sweep.

/// Watchers receive it as `Sight::Shown`.
#[doc(hidden)]
#[derive(Debug)]
pub enum Remark {
    /// The program starts with an event pattern, or a line has matched it.
    Pattern { text: String, has_matched: bool },
}
