//! Coverage goals of the reference system, one file per family.
//!
//! [`catalogue`] lists them, and a section of `docs/reference/design-settings.md` is generated from
//! it.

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
