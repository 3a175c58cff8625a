//! Acceptance tables: the evidence that a release requires, and the runs that produced it.
//!
//! Each [row](crate::row) of [`System::acceptance`](crate::system::System::acceptance) is
//! checked in its planned runs and in a sweep of seeds. A row passes if at least one run reached its
//! scenario and every such run produced the evidence. Start with [`Acceptance::new`].

#[doc(inline)]
pub use holdover_harness::accept::{
    Acceptance, Checklist, Collision, Evidence, Example, Judged, Observation, Origin, Progress,
    Review, Reviewer, Status, Table, Unresolved,
};
