//! The staged takeover, which shows whether a replaced worker changes anything. It needs no receipts.
//!
//! For example, worker A claims job 7, and stalls before `UPDATE jobs SET done`. Thirty seconds later, B claims job 7. A
//! then resumes. holdover has caused the takeover, so it knows that whatever A still does for job 7 is stale.
//!
//! | Question | Module |
//! | --- | --- |
//! | Before which steps can a worker stall? | [`jobs`], with [`item_claims`] if no poll starts its attempt, and [`leader`] |
//! | Has another attempt claimed the same work, and where can it be held? | [`succession`], with [`held_items`] or [`named_jobs`], and [`listed`] if a poll lists several jobs |
//! | Which calls does the old attempt still make? | [`late`] |
//! | Does a late call ask for a new lease, or end the old job? | [`lease_request`] |
//! | What has the old attempt changed? | [`logged`] and [`on_disk`] if the store says so, and otherwise [`unlogged`], from two [snapshots](crate::snapshot) |
//! | Does that change the result? | [`result`], from a run in which it never resumes, or [`turns`] for a handler |
//!
//! [`verdict`] asks the last two. The harness makes the runs.

mod attempts;
mod claimed_cells;
mod held_items;
mod item_claims;
mod jobs;
mod late;
mod leader;
mod lease_request;
mod listed;
mod logged;
mod named_jobs;
mod on_disk;
mod result;
mod succession;
#[cfg(test)]
mod tests;
mod turns;
mod unlogged;
mod verdict;

pub(crate) use claimed_cells::ClaimedCell;
pub use item_claims::RivalRequests;
pub use jobs::{Jobs, Stall};
pub use succession::{ClaimOrigin, Rehearsed, Succession, stop_before_ns};
pub use turns::Turn;
pub use verdict::{Experiment, FieldChange, Scenes, StaleBreach, StaleEffect, Verdict, judge};
