//! Coverage goals of the reference system, one file per family.
//!
//! [`catalogue`] lists them, and `docs/situations.md` is generated from it.

mod approval;
mod authority;
mod catalogue;
mod clock;
mod crash;
mod identity;
mod liveness;
mod outcome;
mod ownership;
mod tenure;

pub use catalogue::{catalogue, to_markdown};
