//! The moments that runs of the reference system have to come to, one file per family.
//!
//! [`catalogue`] has them all; `docs/situations.md` is rendered from it. Each is a
//! [`Situation`](holdover_harness::situation::Situation) like those of any system.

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
