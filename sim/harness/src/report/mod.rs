//! Reports of sweeps and runs: terminal text, HTML, JSON, JUnit XML and Perfetto traces.
//!
//! ```
//! use holdover_harness::report::{json, terminal};
//!
//! # let shop = holdover::system("shop", |world| {
//! #     world.client("buyer", || async { holdover::emit("order"); holdover::ensure!("cheap", 3 < 5, "it costs 3") });
//! # });
//! let outcome = shop.sweep().runs(5).run();
//! assert!(terminal::summary(&outcome).contains("HOLDS shop"));
//! assert!(json::sweep(&outcome, &[], &[]).failures.is_empty());
//! ```

pub mod accept;
#[doc(hidden)]
pub mod actions;
pub mod annotation;
pub mod case;
pub mod checklist;
mod class;
mod clients;
pub(crate) mod core_faults;
mod databases;
mod detail;
mod next_step;
#[doc(hidden)]
pub mod count {
    pub use crate::count::counted;
}
pub mod explanation;
mod filesystem;
pub mod html;
pub mod json;
pub mod junit;
mod locks;
#[doc(hidden)]
pub mod markup;
mod narrative;
#[doc(hidden)]
pub mod once;
mod page;
mod past;
pub mod perfetto;
mod race;
pub mod receipts;
mod records;
#[doc(hidden)]
pub mod sites;
mod stand_ins;
#[doc(hidden)]
pub mod stream;
mod stuck;
mod summary;
#[doc(hidden)]
pub mod table;
pub mod terminal;
#[cfg(test)]
mod tests;
pub mod timeline;
mod transcript;
mod unchecked_plans;

pub use page::Page;
