//! Rows of an acceptance table: a scenario, and the evidence that it must produce.
//!
//! Build your own with [`Row::new`]. With the default `reference` feature, `handover()` returns the
//! built-in checklist for worker takeover and operation identity.

#[doc(inline)]
pub use holdover_harness::row::{Judge, Row, Verdict};
#[cfg(feature = "reference")]
#[doc(inline)]
pub use holdover_reference::checklist::{Arrival, handover};
