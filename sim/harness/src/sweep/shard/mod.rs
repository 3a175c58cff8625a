//! Sweeps that run in parts: their identity, their files and their merging.

mod file;
mod identity;
mod merge;
mod migration;

pub use file::{ShardFile, ShardState};
pub use identity::Identity;
pub use merge::merge;
