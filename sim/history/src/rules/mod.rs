//! The automatic rules. Each compares a run with fault-free ones, and is a pure function of their histories.
//!
//! A guess may not excuse a violation in silence. If only a guess makes a run acceptable, a rule returns the
//! violation with a [`Doubt`], and the user reviews its outcome.

mod attempts;
pub mod cleanup;
pub mod copies;
pub mod data;
mod doubled;
pub mod duplicates;
pub mod finishes;
pub mod ids;
mod inputs;
pub mod keys;
pub mod late;
pub mod marked;
pub mod missing;
mod numbers;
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
mod tally;
#[cfg(test)]
mod tests;
mod variants;
mod violation;
mod vocabulary;

pub(crate) use variants::{repeated_by_request, undeclared_repeats};
pub(crate) use violation::is_declared_effect;
pub use violation::{Breach, Doubt, Violation};
