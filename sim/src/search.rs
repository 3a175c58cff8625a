//! The settings that decide which plans a sweep runs.
//!
//! See [`holdover_harness::search`](mod@holdover_harness::search) for an introduction.

#[doc(inline)]
pub use holdover_harness::search::{Mix, MixError, Origin, Profile, Style, quiet};
