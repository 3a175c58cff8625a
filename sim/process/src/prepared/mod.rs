//! The initial contents of volumes.
//!
//! Programs fill volumes inside a simulated world of their own. Identifiers and timestamps are
//! therefore reproducible, nothing runs as root, and a script is as contained as any other program.

mod job;
mod last_step;
mod preparation;
mod setup;

pub(crate) use job::Job;
pub use preparation::Preparation;
pub(crate) use setup::fill_volumes;
