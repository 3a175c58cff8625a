//! The initial contents of volumes, and their cache.
//!
//! Programs fill volumes inside a simulated world of their own. Identifiers and timestamps are
//! therefore reproducible, nothing runs as root, and a script is as contained as any other program.

mod job;
mod preparation;
mod setup;
mod store;

pub(crate) use job::Job;
pub use preparation::Preparation;
pub(crate) use setup::fill_volumes;
pub(crate) use store::{Entry, cache_directory};
