//! The shrinking of failing plans.
//!
//! See [`holdover_harness::shrink`](mod@holdover_harness::shrink) for an introduction.

#[doc(inline)]
pub use holdover_harness::shrink::{Effort, Progress, Shrunk};
