//! Facts about a program that do not fail a run, but qualify the verdict of a sweep.

use crate::sources::Sources;

/// Watchers receive it as `Sight::Shown`.
#[doc(hidden)]
#[derive(Debug)]
pub enum Remark {
    /// The program starts with an event pattern, or a line has matched it.
    Pattern { text: String, has_matched: bool },
    /// The program starts, and the files that it reads are added to these.
    Reads(Sources),
    /// A server has started several times, and has always exited with 0 at once.
    ExitLoop,
    /// The server has opened the stream for assertions.
    AssertionStream { is_used: bool },
}
