//! A serializable record of one run, for timelines and external tools.
//!
//! See [`holdover_harness::trace`](mod@holdover_harness::trace) for an introduction.

#[doc(inline)]
pub use holdover_harness::trace::{Trace, TraceError};
