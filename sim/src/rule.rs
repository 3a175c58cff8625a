//! Safety and liveness properties, checked against the events of a run.
//!
//! See [`holdover_harness::rule`](mod@holdover_harness::rule) for an introduction.

#[cfg(feature = "reference")]
#[doc(inline)]
pub use holdover_harness::rule::Conformance;
#[doc(inline)]
pub use holdover_harness::rule::{
    Broken, Demand, Explanation, Invariants, KnownFailure, Rule, Rules, holds,
};
