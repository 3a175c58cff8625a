//! The requests and jobs of a fault-free run that could race.
//!
//! A race holds one *contender* between a read and the write that follows it, while its *rival* runs. This module
//! finds the contenders, and those places. [`rules::races`](crate::rules::races) judges the result.

mod contender;
mod disorder;
mod replay;
mod window;

pub use contender::{Contender, jobs, requests};
pub use disorder::Disorder;
pub use replay::bytes_beside;
pub use window::{Footprint, Window, polled_names};
