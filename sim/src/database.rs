//! The databases of a system, whose rows must end as they do without faults.
//!
//! See [`holdover_harness::database`](mod@holdover_harness::database) for an introduction.

#[doc(inline)]
pub use holdover_harness::database::Database;
