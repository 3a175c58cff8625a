//! The execution of one plan.
//!
//! See [`holdover_harness::run`](mod@holdover_harness::run) for an introduction.

#[doc(inline)]
pub use holdover_harness::run::{Finding, Run, run, run_with};
