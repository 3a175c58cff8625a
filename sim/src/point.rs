//! Failpoints: named places in the code under test where faults can be injected.
//!
//! See [`holdover_engine::point`](mod@holdover_engine::point) for an introduction.

#[doc(inline)]
pub use holdover_engine::point::{Point, point};
