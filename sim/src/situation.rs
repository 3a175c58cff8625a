//! Coverage goals: named states that a sweep should reach.
//!
//! A sweep that never froze a worker before its write says nothing about that case. Each sweep
//! therefore counts the runs that reach each [`Situation`], and fails if it misses a
//! [required](crate::sweep::Sweep::require) one. [Rules](crate::rule) decide whether the system
//! handled the situation correctly.

#[doc(inline)]
pub use holdover_harness::situation::{Detector, Situation};
