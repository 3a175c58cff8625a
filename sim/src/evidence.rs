//! The events that hosts emit, as rules and reports receive them.
//!
//! See [`holdover_engine::evidence`](mod@holdover_engine::evidence) for an introduction.

#[doc(inline)]
pub use holdover_engine::evidence::{EventName, Evidence, OwnEvent, Unsaid};
