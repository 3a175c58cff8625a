//! The automatic rules. Each compares a run with fault-free ones, and is a pure function of their histories.
//!
//! A violation without a [`Doubt`] has direct evidence, and fails its run. Any other leads to an
//! [outcome](crate::outcome).

mod attempts;
pub mod cleanup;
pub mod copies;
pub mod data;
pub mod duplicates;
pub mod finishes;
pub mod ids;
mod inputs;
pub mod keys;
pub mod late;
pub mod marked;
pub mod once;
pub mod races;
mod recorded;
mod reply;
pub mod retries;
pub mod rows;
pub mod stale;
pub mod state;
pub mod stoppage;
mod superseded;
#[cfg(test)]
mod tests;
mod trace;
mod variants;
mod violation;
mod vocabulary;

pub(crate) use variants::{repeated_by_request, undeclared_repeats};
pub(crate) use violation::is_declared_effect;
pub use violation::{Breach, Doubt, Violation};
