//! The built-in event schema of [holdover](https://docs.rs/holdover), and the invariants over it.
//!
//! The model checker, the simulator and the log audit all check these events with the same
//! [`invariant::Monitor`], so they cannot disagree about what a violation is. `holdover-model`
//! re-exports every module.
//!
//! * [`event`]: the events, and their format in logs.
//! * [`identity`], [`resource`], [`lease`], [`envelope`], [`receipt`]: the types of their fields.
//! * [`intent`]: the immutable record of one intended effect, and its hash.
//! * [`invariant`]: the built-in invariants.
//! * [`design`]: the guarantees that select which invariants apply.
//!
//! This crate has no stable API apart from what holdover's manual names.

#[doc(hidden)]
pub mod clock_range;
pub mod design;
pub mod envelope;
pub mod event;
pub mod identity;
pub mod intent;
pub mod invariant;
pub mod lease;
pub mod parallel;
pub mod receipt;
pub mod resource;
#[doc(hidden)]
pub mod text;
#[doc(hidden)]
pub mod unordered;
