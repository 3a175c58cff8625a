//! The test harness of [holdover](https://docs.rs/holdover): systems, rules, plans, search,
//! shrinking, sweeps and reports.
//!
//! Tests should depend on `holdover`, which re-exports the items that they need.
//! This crate has no stable API apart from what holdover's manual names.

pub mod accept;
mod assert;
mod cargo;
mod check;
mod checklist;
mod count;
pub mod database;
#[cfg(feature = "model")]
mod design;
pub mod plan;
mod policy;
pub mod report;
#[doc(hidden)]
pub mod review;
pub mod row;
pub mod rule;
pub mod run;
pub mod search;
mod setting_text;
pub mod shrink;
pub mod situation;
pub mod stand_in;
pub mod sweep;
pub mod system;
mod test_output;
pub mod trace;
mod wire;

// Public because `situation!` expands to a path through it.
#[doc(hidden)]
pub use holdover_engine::world;
use holdover_engine::{evidence, fault, fs, interface, random, time};
pub use system::system;
#[doc(hidden)]
pub use wire::role_of;
