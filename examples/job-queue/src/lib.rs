//! A job queue with visibility timeouts, used to render and mail invoices.
//!
//! A shop adds jobs to the [`queue`]. A [`worker`] takes one, which hides it from other workers,
//! and sends heartbeats to extend the timeout. The rendered invoice is mailed from the queue's
//! outbox.
//!
//! The workload, rules and fault model are in `tests/`.

mod journal;
pub mod protocol;
pub mod queue;
pub mod worker;

use serde::{Deserialize, Serialize};

/// The version of the system. Each buggy version differs from the fixed one in one expression.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Form {
    /// The correct version.
    Fixed,
    /// Buggy: completes a job by id, without checking which worker holds it.
    CompletesByJob,
    /// Buggy: sends heartbeats for as long as the process runs, even if the job is stuck.
    BeatsForever,
}
