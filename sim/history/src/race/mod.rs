//! The requests and jobs of a fault-free run that could race.
//!
//! A race holds one *contender* between a read and the write that follows it, while its *rival* runs. This module
//! finds the contenders, and those places. [`rules::races`](crate::rules::races) judges the result.

mod conflict;
mod contender;
mod culprit;
mod disorder;
mod replay;
mod rival;
#[cfg(test)]
mod tests;
mod touch;
mod window;

pub use contender::{Contender, JobStart, is_get, jobs, reads, requests};
pub use culprit::Culprit;
pub use disorder::Disorder;
pub use replay::bytes_beside;
pub use rival::Rivals;
pub use window::{Footprint, Window, has_worker, polled_names};
